package retention_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// pruneStore has the series of some shards.
type pruneStore struct {
	sync.Mutex
	counts  map[shard.ID]outbound.SeriesCount
	failing bool
	removed []shard.ID
	told    []error
}

// seriesCounter counts the series of a shelf.
type seriesCounter struct {
	outbound.ShardWriter
	of *pruneStore
}

func (c seriesCounter) CountSeries(id shard.ID) outbound.SeriesCount {
	c.of.Lock()
	defer c.of.Unlock()
	return c.of.counts[id]
}

func (s *pruneStore) RemoveEmptySeries(_ context.Context, id shard.ID) error {
	s.Lock()
	defer s.Unlock()
	if s.failing {
		return errors.New("no leader")
	}
	s.removed = append(s.removed, id)
	s.counts[id] = outbound.SeriesCount{Stored: s.counts[id].Stored - s.counts[id].Empty}
	return nil
}

// virtualClock is synctest's clock, with fixed entropy.
type virtualClock struct{}

func (virtualClock) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (virtualClock) Uint64() uint64                         { return 7 }

// TestPruner removes empty series from the shards that this node leads.
func TestPruner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &pruneStore{failing: true, counts: map[shard.ID]outbound.SeriesCount{
			0: {Stored: 10}, 1: {Stored: 95, Empty: 10}, 2: {Stored: 90, Empty: 30},
		}}
		observer := outboundmock.NewMockReplication(gomock.NewController(t))
		observer.EXPECT().Shards().Return([]outbound.ShardStatus{{Shard: 0, Leader: true}, {Shard: 1}, {Shard: 2, Leader: true}}).AnyTimes()
		c := retention.NewPruner(retention.PrunerConfig{
			Replicas: observer, Series: seriesCounter{of: s}, PruneProposer: s, Timer: virtualClock{}, Entropy: virtualClock{},
			Observer: states.Failures(func(_ string, err error) {
				s.Lock()
				defer s.Unlock()
				s.told = append(s.told, err)
			}),
		})
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _ = c.Run(ctx) }()
		time.Sleep(90 * time.Second)
		synctest.Wait()
		s.Lock()
		if len(s.told) != 1 || len(s.removed) > 0 {
			t.Errorf("a failed removal: reported %v, removed %v", s.told, s.removed)
		}
		s.failing = false
		s.Unlock()
		time.Sleep(3 * time.Minute)
		synctest.Wait()
		s.Lock()
		defer s.Unlock()
		if !slices.Equal(s.removed, []shard.ID{2}) {
			t.Errorf("removed from %v, want 2, once", s.removed)
		}
		cancel()
		synctest.Wait()
	})
}
