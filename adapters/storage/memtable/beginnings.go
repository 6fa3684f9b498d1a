package memtable

import (
	"context"
	"math"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// beginnings remembers what flushes and lookups have shown about the first stored sample of each series, so that a
// listing of a past range need not read the files. It is safe for concurrent use. Its lock is taken after Table.mu.
type beginnings struct {
	mu         sync.RWMutex
	begunBy    seriesTimes // the series has a stored sample at or before this time
	noneBefore seriesTimes // it has none before this time
	flushes    uint64
}

// isBegunBefore reports whether a series has a stored sample before a time, if that is known. cutoff is that of its
// metric.
func (b *beginnings) isBegunBefore(id catalog.SeriesID, before, cutoff int64) (isBegun, isKnown bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if at, ok := b.begunBy.get(id); ok && cutoff <= at && at < before {
		return true, true
	}
	at, ok := b.noneBefore.get(id)
	return false, ok && before <= at
}

// lookUp is History.BegunBefore. It remembers the result, unless a flush may have outdated it.
func (b *beginnings) lookUp(
	ctx context.Context, history History, of shard.ID, series []SeriesRef, before int64,
) (Begun, error) {
	b.mu.RLock()
	flushes := b.flushes
	b.mu.RUnlock()
	begun, err := history.BegunBefore(ctx, of, series, before)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.flushes != flushes {
		return begun, nil
	}
	for _, s := range series {
		if at, isBegun := begun[s.Series]; isBegun {
			b.begunBy.set(s.Series, at)
		} else {
			b.noneBefore.set(s.Series, before)
		}
	}
	return begun, nil
}

// addFlushed takes account of generations that the file has received. Readers must still see them in memory.
func (b *beginnings) addFlushed(generations []*Generation) {
	if len(generations) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.flushes++
	b.noneBefore = seriesTimes{} // Samples may have come late.
	for _, g := range generations {
		g.columns.All(func(c *column) {
			if at, ok := b.begunBy.get(c.series); !c.isEmpty() && (!ok || c.oldest < at) {
				b.begunBy.set(c.series, c.oldest)
			}
		})
	}
	b.forgetRemoved(generations)
}

// forgetRemoved forgets the series that have left the catalog, and those whose known sample may have been deleted or
// has expired.
func (b *beginnings) forgetRemoved(generations []*Generation) {
	last, deletions := generations[len(generations)-1], deletionsOf(generations)
	removed := map[catalog.MetricID][]Tombstone{}
	b.begunBy.deleteFunc(func(id catalog.SeriesID, at int64) bool {
		if !last.series.Has(id) {
			return true
		}
		m := last.series.MetricOf(id)
		tombstones, ok := removed[m]
		if !ok {
			tombstones = tombstonesOf(deletions, m)
			for i := range tombstones {
				tombstones[i].To = math.MaxInt64 // The known sample may be earlier than the recorded time.
			}
			expired := Tombstone{From: math.MinInt64, To: int64(last.retention.Of(last.series.Name(m))) - 1}
			tombstones = append(tombstones, expired)
			removed[m] = tombstones
		}
		return hides(tombstones, id, at)
	})
}
