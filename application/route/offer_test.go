package route_test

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

// announcements wakes Proposer.Run with each item.
type announcements chan struct{}

func (a announcements) Changed() <-chan struct{} { return a }

// follow sets the leader of the local replica of a shard. An unknown name stands for none.
func (w *fakeCluster) follow(t *testing.T, s shard.ID, leader string) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	on, _ := w.state.Shard(s).On(id(t, leader))
	w.here[s].LeaderReplica = uint64(on.ID)
}

func TestProposalEndsOnlyWithItsLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 2, 3, "here", "b", "c")
		w.follow(t, 0, "b")
		w.follow(t, 1, "b")
		responds := make(chan struct{})
		w.respond = func(ctx context.Context, _ string, _ []shard.ID) error {
			select {
			case <-responds:
				return nil
			case <-ctx.Done():
				return outbound.ErrAmbiguous
			}
		}
		p, _ := w.router(t)
		changes := make(announcements)
		go func() { _ = p.Run(t.Context(), changes) }()
		results := []chan error{make(chan error, 3), make(chan error, 3)} // by shard
		go p.ProposeEach(t.Context(), []outbound.ShardCommand{{Shard: 0}, {Shard: 1}},
			func(i int, _ []byte, err error) { results[i] <- err })
		go func() {
			_, err := p.Propose(t.Context(), 0, nil)
			results[0] <- err
		}()
		f := func(leader string, ended int) {
			t.Helper()
			time.Sleep(time.Minute) // virtual
			w.follow(t, 0, leader)
			changes <- struct{}{}
			synctest.Wait()
			if len(results[0]) != ended || len(results[1]) != 0 {
				t.Fatalf("following %s, %d and %d proposals have ended, want %d and 0",
					leader, len(results[0]), len(results[1]), ended)
			}
		}
		f("nobody", 0)
		f("b", 0)
		f("c", 2)
		for range 2 {
			if err := <-results[0]; !errors.Is(err, outbound.ErrAmbiguous) {
				t.Errorf("error %v, want an unknown outcome", err)
			}
		}
		close(responds)
		if err := <-results[1]; err != nil || len(results[0]) > 0 {
			t.Errorf("the other shard has the error %v, and the first %d further results", err, len(results[0]))
		}
	})
}

func TestGatewayWithoutReplicaAvoidsUnreachableLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t, 1, 3, "b", "c", "d")
		p, _ := w.router(t)
		leader, _ := p.Propose(t.Context(), 0, nil)
		w.respond = func(_ context.Context, node string, _ []shard.ID) error {
			if node == string(leader) {
				return outbound.ErrAmbiguous.WithCause(outbound.ErrUnreachable)
			}
			return nil
		}
		if _, err := p.Propose(t.Context(), 0, nil); !errors.Is(err, outbound.ErrAmbiguous) {
			t.Fatalf("error %v, want an unknown outcome", err)
		}
		w.called = nil
		if _, err := p.Propose(t.Context(), 0, nil); err != nil || slices.Contains(w.called, string(leader)) {
			t.Errorf("called %v with the error %v, want another node than %s", w.called, err, leader)
		}
	})
}
