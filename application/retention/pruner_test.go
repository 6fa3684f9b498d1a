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
	"github.com/raftmetrics/raftmetrics/domain/metric"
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
	idle    int // of every shard
	endings []outbound.Ending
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

func (c seriesCounter) CountIdle(shard.ID, metric.Timestamp) int { return c.of.idle }

func (s *pruneStore) EndSeries(_ context.Context, _ shard.ID, e outbound.Ending) error {
	s.endings = append(s.endings, e)
	return nil
}

// virtualClock is synctest's clock, with fixed entropy.
type virtualClock struct{}

func (virtualClock) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (virtualClock) Now() time.Time                         { return time.Now() }
func (virtualClock) Monotonic() time.Duration               { return time.Duration(time.Now().UnixNano()) }
func (virtualClock) Uint64() uint64                         { return 7 }

// TestPruner removes empty series from the shards that this node leads.
func TestPruner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &pruneStore{failing: true, counts: map[shard.ID]outbound.SeriesCount{
			0: {Stored: 10}, 1: {Stored: 95, Empty: 10}, 2: {Stored: 90, Empty: 30},
		}}
		observer := outboundmock.NewMockReplication(gomock.NewController(t))
		observer.EXPECT().Shards().
			Return([]outbound.ShardStatus{{Shard: 0, Leader: true}, {Shard: 1}, {Shard: 2, Leader: true}}).AnyTimes()
		c := retention.NewPruner(retention.PrunerConfig{
			Replicas: observer, Series: seriesCounter{of: s}, PruneProposer: s, Timer: virtualClock{},
			Entropy: virtualClock{},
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

// TestPrunerEndsSeries ends idle series once an hour, if their number and the limit allow it.
func TestPrunerEndsSeries(t *testing.T) {
	f := func(idle, ended, want int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			s := &pruneStore{idle: idle, counts: map[shard.ID]outbound.SeriesCount{0: {Stored: 5000, Ended: ended}}}
			replicas := outboundmock.NewMockReplication(gomock.NewController(t))
			replicas.EXPECT().Shards().Return([]outbound.ShardStatus{{Shard: 0, Leader: true}}).AnyTimes()
			c := retention.NewPruner(retention.PrunerConfig{
				Replicas: replicas, Series: seriesCounter{of: s}, PruneProposer: s, Clock: virtualClock{},
				Ending: outbound.EndingPolicy{After: 6 * time.Hour, Limit: 100},
			})
			first := outbound.Ending{Before: metric.Timestamp(time.Now().Add(-6 * time.Hour).UnixMicro()), Limit: 100}
			for range 90 {
				if err := c.Round(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
			}
			if len(s.endings) != want || want > 0 && s.endings[0] != first {
				t.Errorf("%d idle, %d ended: proposed %+v, want %d from %+v on",
					idle, ended, s.endings, want, first)
			}
		})
	}
	f(2000, 0, 2)
	f(10, 0, 0)
	f(2000, 100, 0)
}
