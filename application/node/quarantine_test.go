package node_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// surroundings are the disk and the cluster of a Quarantine.
type surroundings struct {
	data    []outbound.Quarantined
	free    int64
	voters  []string // the other nodes have learners
	damaged []string // nodes with bad blocks that no read has met
	settled bool
	corrupt shard.ID // on this node
	failure string   // the last one reported
}

func (s *surroundings) Corrupt() []cluster.RaftGroup {
	return []cluster.RaftGroup{cluster.ShardGroup(s.corrupt)}
}

func (s *surroundings) TaskFailed(action string, err error) { s.failure = action + ": " + err.Error() }

func (s *surroundings) FreeBytes() (int64, error) { return s.free, nil }

func (s *surroundings) Quarantined() ([]outbound.Quarantined, error) {
	return slices.Clone(s.data), nil
}

func (s *surroundings) RemoveQuarantined(q outbound.Quarantined) error {
	s.data = slices.DeleteFunc(s.data, func(have outbound.Quarantined) bool { return have == q })
	return nil
}

func (s *surroundings) At(id cluster.NodeID) outbound.Node {
	return replicaHost{votes: slices.Contains(s.voters, id.String()), damaged: slices.Contains(s.damaged, id.String())}
}

type replicaHost struct {
	outbound.Node
	votes, damaged bool
}

func (h replicaHost) TakeSnapshot(
	_ context.Context, _ shard.ID, _ shard.SealedSet, use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	var data io.Reader = strings.NewReader("an intact sealed file")
	if h.damaged { // Only reading the snapshot shows that.
		data = io.MultiReader(data, iotest.ErrReader(errors.New("a bad block")))
	}
	return use(outbound.ShardSnapshot{}, data)
}

func (h replicaHost) Shards(context.Context) ([]outbound.ShardStatus, error) {
	return []outbound.ShardStatus{{Serving: true, Learner: !h.votes}}, nil
}

func TestQuarantineIsRemovedOnlyWithProof(t *testing.T) {
	f := func(name string, kind outbound.QuarantineKind, s surroundings, want int) {
		synctest.Test(t, func(t *testing.T) {
			s.data = []outbound.Quarantined{
				{Kind: outbound.QuarantinedNode, Path: "quarantine/1", Bytes: 100},
				{Kind: kind, Path: "quarantine/1/shards/0", Bytes: 100},
			}
			state, a := states.New(t, "a", "b", "c"), states.ID(t, "a")
			err := state.Apply(cluster.Move{From: a, To: a, Epoch: 1})
			if s.settled {
				err = errors.Join(err, state.Settle(cluster.ShardGroup(0), 2))
			}
			q := &node.Quarantine{Store: &s, Disk: &s, Timer: states.Clock{}, Observer: &s}
			q.Attach(a, meta.NewView(state), &s, &s)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := errors.Join(err, q.Run(ctx)); err != nil || len(q.List()) != want {
				t.Errorf("%s: %+v are left, %v, want %d", name, q.List(), err, want)
			}
			if got := q.IsReplaceable(cluster.ShardGroup(0)); got != (len(s.damaged) < len(s.voters)) {
				t.Errorf("%s: IsReplaceable=%v", name, got)
			}
		})
	}
	const replica = outbound.QuarantinedReplica
	quorum := []string{"b", "c"}
	f("no quorum, on a full disk", replica, surroundings{voters: quorum[:1], settled: true}, 2)
	f("under repair", replica, surroundings{voters: quorum, free: 1000}, 2)
	f("under repair, two thirds full", replica, surroundings{voters: quorum, free: 100}, 0)
	f("two thirds full, one intact", replica, surroundings{voters: quorum, damaged: quorum[:1], free: 100}, 0)
	f("two thirds full, none intact", replica, surroundings{voters: quorum, damaged: quorum, free: 100}, 2)
	f("repaired", replica, surroundings{voters: quorum, free: 1000, settled: true}, 0)
	f("diverged", outbound.QuarantinedUnique, surroundings{voters: quorum, settled: true}, 2)
}

func TestEachRepairNeedsItsOwnProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &surroundings{voters: []string{"b"}}
		q := &node.Quarantine{Store: s, Disk: s, Timer: states.Clock{}, Observer: s}
		q.Attach(states.ID(t, "a"), meta.NewView(states.New(t, "a", "b", "c")), s, s)
		f := func(corrupt shard.ID, want bool) {
			t.Helper()
			s.corrupt = corrupt
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := q.Run(ctx); err != nil || q.IsReplaceable(cluster.ShardGroup(corrupt)) != want {
				t.Errorf("shard %d: %v, want IsReplaceable=%v", corrupt, err, want)
			}
		}
		f(0, true)
		f(1, false) // which no other node serves
		s.damaged = s.voters
		f(0, false)
		if want := "verify shard 0 on node b: a bad block"; s.failure != want {
			t.Errorf("reported %q, want %q", s.failure, want)
		}
	})
}
