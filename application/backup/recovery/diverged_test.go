package recovery_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/backup/recovery"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// recoverAll returns the new node, and all that its recovery has printed.
func recoverAll(t *testing.T, nodes ...*left) (*builder, string) {
	t.Helper()
	r, to := surveyed(t, nodes...), &builder{disk: memory.NewDisk()}
	var out strings.Builder
	_, err := r.Show(&out)
	if err := errors.Join(err, r.Fill(t.Context(), to, &progress{}), r.ShowResult(&out)); err != nil {
		t.Fatal(err)
	}
	return to, out.String()
}

func TestDivergedReplicasAreNamed(t *testing.T) {
	continued := writes(3)
	continued[2].Term, continued[3].Term = 2, 2
	f := func(c *left, diverged bool) {
		t.Helper()
		to, out := recoverAll(t, newLeft(t, "a", continued), newLeft(t, "b", continued), c)
		for text, want := range map[string]bool{
			`recover --from "/data/c" --to`: diverged, ", diverged": diverged,
			"no acknowledged sample is missing": !diverged, "has what they had": !diverged,
		} {
			if strings.Contains(out, text) != want {
				t.Errorf("has %q: %v, want %v:\n%s", text, !want, want, out)
			}
		}
		if to.placed != nil {
			t.Errorf("placed %q, want only the log of the others", to.placed)
		}
	}
	f(newLeft(t, "c", writes(1)), false)
	unaware := newLeft(t, "c", writes(2))
	unaware.file = &recovery.File{Index: 4, Term: 1}
	f(unaware, true)
	marked := newLeft(t, "c", writes(1))
	marked.diverged = []shard.ID{0}
	f(marked, true)
	if _, out := recoverAll(t, marked); strings.Contains(out, "diverged") || !strings.Contains(out, "1 of 1 shards") {
		t.Errorf("alone, it is not used:\n%s", out)
	}
}

func TestAWriteOfUnknownSeriesIsSkipped(t *testing.T) {
	log := writes(3)
	for i, number := range map[uint64]uint32{2: 2, 3: 1} {
		var f command.Frame
		f.EncodeWrite(command.Identity{}, outbound.Columns{
			Keys: []string{""}, Numbers: []uint32{number},
			Series: []uint32{0, 0}, Timestamps: []int64{8, 9}, Values: []float64{0, float64(i)},
		})
		log[i].Commands = [][]byte{f.Seal(command.Header{Session: 1, Sequence: i, Lowest: i})}
	}
	to, out := recoverAll(t, newLeft(t, "a", log))
	if !strings.Contains(out, "Shard 0: skipped a write of 2 samples in log entry 4") ||
		strings.Count(out, "skipped") != 1 {
		t.Errorf("it printed\n%s", out)
	}
	store := memory.New(memory.Options{Disk: to.disk})
	_, errOpen := store.Open(t.Context(), 0)
	name, errName := metric.New("cpu")
	s, _, err := store.Latest(t.Context(), []shard.ID{0}, reads.Latest{Metric: name})
	if err = errors.Join(errOpen, errName, err); err != nil || s.Value() != 3 {
		t.Errorf("Latest=%v, %v, want the sample after the skipped write", s, err)
	}
}
