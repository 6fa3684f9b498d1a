package monitoring_test

import (
	"strings"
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

func TestLossesOfAllNodesAddUp(t *testing.T) {
	var live []ownership.Report
	for name, loss := range map[string]target.Loss{
		"b": {Samples: 5, From: 1000, To: 2000}, "c": {Samples: 7, From: 2000, To: 8500},
	} {
		r := report(t, name, monitoring.OptionPrometheus, "1")
		r.Failures = []target.Failure{{Part: target.PartSendingLoss, Name: "w", Reason: "400", Lost: loss}}
		live = append(live, r)
	}
	i, _ := inspect(t, known{live: live})
	const want = "up to 12 samples from 1970-01-01T00:00:01Z until 1970-01-01T00:00:09Z are lost: 400 (on b, c)"
	if got := i.SendingLoses(); got != want {
		t.Errorf("SendingLoses=%q, want %q", got, want)
	}
}

func TestSentLabelsAreCompared(t *testing.T) {
	type sent = map[string]map[string]string
	f := func(other sent, want string) {
		t.Helper()
		live := []ownership.Report{report(t, "b", "", ""), report(t, "c", "", "")}
		live[0].Settings = monitoring.SentLabelSettings(sent{"w": {"site": "north", "replica": "b"}})
		live[1].Settings = monitoring.SentLabelSettings(other)
		i, _ := inspect(t, known{live: live})
		got := i.SentLabelsDiffer()
		if !strings.Contains(got, want) || (got == "") != (want == "") || (i.SettingsDiffer() == 0) != (want == "") {
			t.Errorf("SentLabelsDiffer=%q with %v, want %q", got, other, want)
		}
	}
	f(sent{"w": {"site": "north", "replica": "b"}}, "")
	f(nil, "")
	f(sent{"w": {"site": "north", "replica": "c"}}, `of "replica" by`)
	f(sent{"w": nil}, `of "replica", "site" by`)
}
