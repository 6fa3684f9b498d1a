package recovery

import (
	"errors"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// TestRecoverSaysWhatMayBeMissing damages one replica of three, which loses nothing, and then two.
func TestRecoverSaysWhatMayBeMissing(t *testing.T) {
	from := &salvage{state: states.New(t, "a", "b", "c"), sources: []*source{{node: "a"}, {node: "b"}, {node: "c"}}}
	end := backup.Position{Term: 1, Index: 9}
	replicas := []backup.Replica{
		{Source: "a", Path: "a", File: end}, {Source: "b", Path: "b", File: end}, {Source: "c", Path: "c", File: end},
	}
	for damaged, want := range []string{
		"so no acknowledged sample is missing", "so no acknowledged sample is missing", "may be missing",
	} {
		if damaged > 0 {
			replicas[damaged] = backup.Replica{Source: replicas[damaged].Source, Damage: errors.New("a bit flipped")}
		}
		r := recovered{replicas: replicas}
		r.choice, r.found = backup.Choose(replicas)
		var out strings.Builder
		if _, err := showPlan(&out, from, []recovered{r}); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%d of 3 replicas are damaged: %v\n%s, want %q", damaged, err, out.String(), want)
		}
	}
}
