package apply_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestLoadsApplyOnce(t *testing.T) {
	t.Parallel()
	r := &rig{t: t}
	r.machine = apply.New(r.options())
	if err := r.machine.Restore(t.Context(), 0, r.cut); err != nil {
		t.Fatal(err)
	}
	f := func(epoch, load uint64, want command.Verdict) {
		t.Helper()
		r.verdict(command.EncodeLoad(archive.Boundary{Epoch: epoch, Load: load}, outbound.Columns{
			Keys: []string{"a"}, Series: []uint32{0}, Timestamps: []int64{7}, Values: []float64{float64(load)},
		}), want)
	}
	r.verdict(command.EncodeBound(archive.Boundary{Closed: 8, Dropped: 8, Epoch: 4, Load: 1}), command.Applied)
	f(2, 1, command.Archived)
	f(4, 0, command.Malformed)
	f(4, 2, command.Archived)
	f(4, 1, command.Applied)
	f(4, 2, command.Applied)
	f(4, 1, command.Duplicate)
	r.wantSamples("a 7 1", "a 7 2")
}
