package target_test

import (
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestUncovered(t *testing.T) {
	node := func(name string, parts ...target.Part) target.NodeFailures {
		r := target.NodeFailures{Node: name, Configured: true, Alerting: true, Jobs: []string{"j"}}
		for _, part := range parts {
			r.Failures = append(r.Failures, target.NewFailure(part, "j", "%s at http://me:hunter2@host", part))
		}
		return r
	}
	f := func(want string, reports ...target.NodeFailures) {
		t.Helper()
		got, found := target.Uncovered(reports)
		if found != (want != "") || found && got.String() != want {
			t.Errorf("Uncovered(%v)=%v, %v, want %q", reports, got, found, want)
		}
	}
	f("", node("a"), node("b"))
	f("", node("a", target.PartFile, target.PartAlerting), node("b"))
	f("", node("a", target.PartStoredRules), target.NodeFailures{Node: "b"})
	lacking := target.NodeFailures{Node: "b", Configured: true, Jobs: []string{"other"}}
	f("job at http://me:xxxxx@host (on a)", node("a", target.PartJob), lacking)
	f("alerting at http://me:xxxxx@host (on a)", node("a", target.PartAlerting), lacking)
	otherJob := node("a")
	otherJob.Failures = []target.Failure{{Part: target.PartJob}}
	f("", otherJob, node("b", target.PartJob))
	f("job at http://me:xxxxx@host (on a, b)", node("a", target.PartJob), node("b", target.PartFile, target.PartJob))
	f("file at http://me:xxxxx@host (on a, b)", node("b", target.PartFile), node("a", target.PartFile))
	f("alerting at http://me:xxxxx@host (on a)", node("a", target.PartAlerting), target.NodeFailures{Node: "b"})
}

func TestRejectedError(t *testing.T) {
	err := &target.RejectedError{Samples: 2, Reason: errors.New("too old")}
	if got, want := err.Error(), "2 samples rejected: too old"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
