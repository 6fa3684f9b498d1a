package confirmed_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	shards    = 16
	roundTrip = 80 * time.Millisecond
)

var errNoQuorum = errors.New("no quorum")

// node has a replica of every shard. Use it in a synctest bubble.
type node struct {
	outbound.Replication
	t            *testing.T
	placement    shard.Map
	incarnations [shards]uint64
	noQuorum     []shard.ID
	noLeader     []shard.ID

	mu     sync.Mutex
	fences [][]shard.ID
}

func onNode(t *testing.T, test func(n *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		placement, err := shard.NewMap(shards, 1)
		if err != nil {
			t.Fatal(err)
		}
		test(&node{t: t, placement: placement})
	})
}

func (n *node) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	return outbound.ShardStatus{Incarnation: 1 + n.incarnations[id], Serving: !slices.Contains(n.noLeader, id)}, true
}

func (n *node) Fence(ctx context.Context, ids []shard.ID) error {
	n.mu.Lock()
	n.fences = append(n.fences, slices.Clone(ids))
	n.mu.Unlock()
	select {
	case <-time.After(roundTrip):
	case <-ctx.Done():
		return ctx.Err()
	}
	if slices.ContainsFunc(ids, func(id shard.ID) bool { return slices.Contains(n.noQuorum, id) }) {
		return errNoQuorum
	}
	return nil
}

func (n *node) read(ctx context.Context, want error, ids ...shard.ID) {
	n.t.Helper()
	if err := confirmed.Fence(ctx, n, n.placement, ids); !errors.Is(err, want) {
		n.t.Errorf("a read of %v: error %v, want %v", ids, err, want)
	}
}

// wantFences compares the fences since its last call.
func (n *node) wantFences(want ...[]shard.ID) {
	n.t.Helper()
	if !slices.EqualFunc(n.fences, want, slices.Equal) {
		n.t.Errorf("fences %v, want %v", n.fences, want)
	}
	n.fences = nil
}

func (n *node) shardOf(name string) shard.ID {
	n.t.Helper()
	m, err := metric.New(name)
	if err != nil {
		n.t.Fatal(err)
	}
	return n.placement.OfMetric(m)[0]
}

func TestARequestConfirmsEachShardOnce(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		n.read(ctx, nil, 1, 2)
		n.read(ctx, nil, 2, 1)
		n.read(ctx, nil, 2, 3)
		n.wantFences([]shard.ID{1, 2}, []shard.ID{3})
	})
}

func TestWhatIsConfirmedAgain(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		f := func(ctx context.Context, want ...shard.ID) {
			n.t.Helper()
			n.read(ctx, nil, 1, 2)
			n.wantFences(want)
		}
		f(n.t.Context(), 1, 2)
		f(n.t.Context(), 1, 2)
		f(ctx, 1, 2)
		f(confirmed.Begin(ctx), 1, 2)
		n.incarnations[2]++
		f(ctx, 2)
		confirmed.Forget(ctx)
		f(ctx, 1, 2)
		confirmed.SetBoundary(ctx, archive.Boundary{Epoch: 2})
		f(ctx, 1, 2)
		confirmed.SetBoundary(ctx, archive.Boundary{Epoch: 2})
		n.read(ctx, nil, 1, 2)
		n.wantFences()
	})
}

func TestAFailureConfirmsNothing(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		n.noQuorum = []shard.ID{1}
		n.read(ctx, errNoQuorum, 1)
		n.read(ctx, errNoQuorum, 1)
		n.noQuorum = nil
		n.read(ctx, nil, 1)
		n.read(ctx, nil, 1)
		n.wantFences([]shard.ID{1}, []shard.ID{1}, []shard.ID{1})
	})
}

func TestConcurrentReadsWaitForEachOther(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		began := time.Now()
		var reads sync.WaitGroup
		for _, ids := range [][]shard.ID{{1, 2}, {2}, {2, 3}} {
			reads.Go(func() {
				n.read(ctx, nil, ids...)
				if took := time.Since(began); took != roundTrip {
					n.t.Errorf("a read of %v took %v, want %v", ids, took, roundTrip)
				}
			})
			synctest.Wait()
		}
		reads.Wait()
		n.wantFences([]shard.ID{1, 2}, []shard.ID{3})
	})
}

func TestACanceledReadFailsNoOther(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		first, cancel := context.WithCancel(ctx)
		var reads sync.WaitGroup
		reads.Go(func() { n.read(first, context.Canceled, 1) })
		synctest.Wait()
		reads.Go(func() { n.read(ctx, nil, 1) })
		synctest.Wait()
		cancel()
		reads.Wait()
		n.wantFences([]shard.ID{1}, []shard.ID{1})
	})
}

// TestARunningConfirmationIsForgotten has one that began before a write, and ends after it.
func TestARunningConfirmationIsForgotten(t *testing.T) {
	onNode(t, func(n *node) {
		ctx := confirmed.Begin(n.t.Context())
		var reads sync.WaitGroup
		reads.Go(func() { n.read(ctx, nil, 1) })
		synctest.Wait()
		confirmed.Forget(ctx)
		reads.Wait()
		n.read(ctx, nil, 1)
		n.wantFences([]shard.ID{1}, []shard.ID{1})
	})
}

func TestExpectedShardsAreConfirmedTogether(t *testing.T) {
	onNode(t, func(n *node) {
		a, b := n.shardOf("cpu"), n.shardOf("disk")
		if a == b {
			n.t.Fatal("the metrics share a shard")
		}
		begin := func() context.Context {
			ctx := confirmed.Begin(n.t.Context())
			confirmed.Expect(ctx, []string{"cpu", "", "disk"})
			return ctx
		}
		sound := begin()
		n.read(sound, nil, a)
		n.read(sound, nil, b)
		n.wantFences([]shard.ID{a, b})

		n.noQuorum = []shard.ID{b}
		failing := begin()
		n.read(failing, nil, a)
		n.read(failing, errNoQuorum, b)
		n.wantFences([]shard.ID{a, b}, []shard.ID{a}, []shard.ID{b})

		n.noLeader = []shard.ID{b}
		n.read(begin(), nil, a)
		n.wantFences([]shard.ID{a})
	})
}
