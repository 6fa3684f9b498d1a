package monitoring_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestSendingProblemsOfOtherNodesAreShown(t *testing.T) {
	other := report(t, "b", monitoring.OptionPrometheus, "1")
	other.Failures = []target.Failure{{Part: target.PartSendingLoss, Name: "w", Reason: "lost"}}
	for _, name := range []string{"w", "x", "y", "z"} {
		other.Failures = append(other.Failures, target.Failure{Part: target.PartSendingLag, Name: name, Reason: name})
	}
	i, _ := inspect(t, known{live: []ownership.Report{other}})
	got := [...]string{i.SendingBehind(), i.SendingLoses(), i.ConfigurationFails()}
	if want := [...]string{"w (on b); x (on b); y (on b); and 1 more", "lost (on b)", ""}; got != want {
		t.Errorf("problems %q, want %q", got, want)
	}
}
