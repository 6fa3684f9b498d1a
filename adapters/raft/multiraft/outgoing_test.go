package multiraft

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// proposeEach proposes an x to each shard, checks that each completes once, and returns the errors.
func proposeEach(ctx context.Context, t *testing.T, n *Node, shards ...shard.ID) (errs []error) {
	t.Helper()
	var commands []outbound.ShardCommand
	for _, id := range shards {
		commands = append(commands, outbound.ShardCommand{Shard: id, Command: []byte("x")})
	}
	errs = make([]error, len(shards))
	completed := make([]int, len(shards))
	n.ProposeEach(ctx, commands, func(i int, outcome []byte, err error) {
		completed[i]++
		errs[i] = err
		if (err == nil) != (string(outcome) == "did x") {
			t.Errorf("shard %d: %q, %v", shards[i], outcome, err)
		}
	})
	if slices.Min(completed) != 1 || slices.Max(completed) != 1 {
		t.Errorf("completed %v times, want each once", completed)
	}
	return errs
}

func TestProposeEachCompletesEveryShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig, cfg := newRig(4)
		rig.run(t, cfg)
		rig.serving(t)
		errs := proposeEach(t.Context(), t, rig.node, 3, 9, 0, 1)
		if !errors.Is(errs[1], outbound.ErrNotProposed) || errors.Join(errs[0], errs[2], errs[3]) != nil {
			t.Errorf("shards 3, 9, 0 and 1: %v", errs)
		}

		gate := make(chan struct{})
		rig.log.gate = gate
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, err := range proposeEach(ctx, t, rig.node, 0, 1) {
			if !errors.Is(err, outbound.ErrAmbiguous) {
				t.Errorf("in the log: %v, want ErrAmbiguous", err)
			}
		}
		close(gate)
		rig.close(t)
		for _, err := range proposeEach(t.Context(), t, rig.node, 0, 1) {
			if !errors.Is(err, outbound.ErrNotProposed) {
				t.Errorf("after the end: %v, want ErrNotProposed", err)
			}
		}
	})
}

// TestWritesWaitForOtherSteps checks when the log writer is woken.
func TestWritesWaitForOtherSteps(t *testing.T) {
	t.Parallel()
	var n Node
	l := &n.log
	l.init(&n)
	stepped := func(more bool) {
		n.out.steps.Store(1)
		if more {
			n.out.steps.Add(1)
		}
		n.finishStep()
	}
	woken := func() bool {
		select {
		case <-l.wake:
			return true
		default:
			return false
		}
	}
	stepped(false)
	if woken() {
		t.Error("woken without a write")
	}
	l.add(nil, []*Append{{}})
	stepped(true)
	if woken() {
		t.Error("woken while others are stepped")
	}
	stepped(false)
	if !woken() {
		t.Error("not woken after the last step")
	}
	for range stepsWaitedMax - 1 {
		stepped(true)
		if woken() {
			t.Fatal("woken too soon")
		}
	}
	stepped(true)
	if !woken() {
		t.Errorf("not woken after %d steps", stepsWaitedMax)
	}
}
