package ingest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var errBadBlock = fault.New(fault.Corrupt, "shard_corrupt", "a bad block")

type verifyFunc func() error

func (f verifyFunc) VerifyDeletion(context.Context, shard.ID, outbound.Deletion) error { return f() }

func (f verifyFunc) VerifyReplacement(context.Context, shard.ID, outbound.Columns) error { return f() }

func (verifyFunc) BadBlocks() []string { return []string{"a block is bad"} }

func (verifyFunc) HasBadBlocks(shard.ID) bool { return true }

type corruptNodes []string

func (c corruptNodes) IsCorrupt(node cluster.NodeID, _ shard.ID) bool {
	return slices.Contains(c, node.String())
}

// newGate returns the gate of node a in a cluster of a, b and c.
func newGate(t *testing.T, verify verifyFunc, corrupt ...string) *ingest.DeletionGate {
	t.Helper()
	return &ingest.DeletionGate{
		Self: states.ID(t, "a"), View: meta.NewView(states.New(t, "a", "b", "c")),
		Files: verify, Damage: corruptNodes(corrupt),
	}
}

func TestGateGivesUpDaysOnlyWithoutAnIntactReplica(t *testing.T) {
	f := func(read error, want string, corrupt ...string) {
		t.Helper()
		err := newGate(t, func() error { return read }, corrupt...).Admit(t.Context(), outbound.Deletion{}, 0)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(fault.From(err).Message(), want)) {
			t.Errorf("Admit=%v with %v corrupt, want %q", err, corrupt, want)
		}
	}
	f(errBadBlock, "", "a")
	f(errBadBlock, "wait until the cluster has replaced", "b")
	f(errBadBlock, "delete these days", "b", "c")
	f(context.DeadlineExceeded, "could not be read", "b", "c")
	f(nil, "", "b", "c")
}

// proposalCounter counts single proposals.
type proposalCounter struct {
	outbound.BatchProposer

	count int
}

func (p *proposalCounter) Propose(context.Context, shard.ID, []byte) ([]byte, error) {
	p.count++
	return []byte{}, nil
}

func TestGuardChecksTheDeletionsOfOtherNodes(t *testing.T) {
	var frame command.Frame
	frame.EncodeDelete(outbound.Deletion{Metric: metricName(t, "m"), Range: calendar.AllTime()})
	commands := []outbound.ShardCommand{{Command: frame.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1})}}
	impatient, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	var read error
	next := &proposalCounter{}
	guard := newGate(t, func() error {
		giveUp()
		return read
	}, "b", "c").Guard(next, states.Clock{})
	f := func(ctx context.Context, want error, proposed int) {
		t.Helper()
		var got error
		guard.ProposeEach(ctx, commands, func(_ int, _ []byte, err error) { got = err })
		if !errors.Is(got, want) || next.count != proposed {
			t.Fatalf("%v after %d proposals, want %v after %d", got, next.count, want, proposed)
		}
	}
	f(impatient, outbound.ErrNotProposed, 0)
	read = errBadBlock
	f(t.Context(), nil, 1) // The retry reads nothing.
	f(t.Context(), errBadBlock, 1)
}

func TestDeletionRejectedByItsLeaderIsNotRetried(t *testing.T) {
	n := newNode(t, 1)
	n.onPropose(func(context.Context, shard.ID, []byte, bool) error { return errBadBlock })
	ctx, cancel := context.WithTimeout(t.Context(), ingest.TimeoutDefault)
	defer cancel()
	_, err := n.recorder.Delete(ctx, outbound.Deletion{Metric: metricName(t, "m"), Range: calendar.AllTime()})
	if fault.KindOf(err) != fault.Corrupt || ctx.Err() != nil {
		t.Fatalf("Delete=%v, context: %v, want Corrupt before the deadline", err, ctx.Err())
	}
}

func TestGateRejectsOnlyReplacingWrites(t *testing.T) {
	f := func(rule write.Rule, read, want error, corrupt ...string) {
		t.Helper()
		var frame command.Frame
		frame.EncodeWrite(command.Identity{}, outbound.Columns{
			Keys: []string{"m"}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{1}, Rule: rule,
		})
		c := outbound.ShardCommand{Command: frame.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1})}
		if err := newGate(
			t,
			func() error { return read },
			corrupt...).AdmitWrite(t.Context(), c); !errors.Is(
			err,
			want,
		) {
			t.Errorf("AdmitWrite=%v with %v corrupt, want %v", err, corrupt, want)
		}
	}
	f(write.Overwrite, errBadBlock, errBadBlock, "b", "c")
	f(write.Overwrite, context.DeadlineExceeded, outbound.ErrNotProposed, "b", "c")
	f(write.Overwrite, errBadBlock, nil)
	f(write.Append, errBadBlock, nil, "b", "c")
}
