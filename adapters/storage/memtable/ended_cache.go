package memtable

import (
	"context"
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// EvictedCache keeps what queries have read of a table's evicted series. It need not invalidate that: the table checks
// what it gets. It keeps nothing if rows were removed from the EndedIndex since the EvictedCache was made, which must
// be before the table's state is taken.
type EvictedCache interface {
	// OfMetric returns the place for the series of a metric with all their tags.
	OfMetric(of catalog.MetricID) EvictedPlace
	// OfSelector returns the place for those of one selector. from is the start of the query, by which the cache may
	// keep several.
	OfSelector(of catalog.MetricID, selector string, from int64) EvictedPlace
	// Reserve reserves memory for series that are being read, until release is called.
	Reserve(bytes int64) (release func(), ok bool)
}

// EvictedPlace is one entry of an EvictedCache.
type EvictedPlace struct {
	Known    *EvictedLookup // or nil
	BytesMax int64          // of a new lookup for which there may be room
	// Keep replaces Known. isFull is true if there was no room after all.
	Keep func(*EvictedLookup) (isFull bool)
}

// EvictedLookup has all evicted series of a metric or a selector that reach some times. It is immutable.
type EvictedLookup struct {
	evicted   catalog.Evicted // of the metric, at that moment
	lifetimes metric.Intervals
	selected  *catalog.Selected
}

// Bytes returns the memory of the series.
func (l *EvictedLookup) Bytes() int64 { return l.selected.Bytes() }

// serves reports whether l, which may be nil, has all rows that reach lifetimes while the metric has the summary e. It
// may also have series that have returned to the catalog since.
func (l *EvictedLookup) serves(e catalog.Evicted, lifetimes metric.Interval) bool {
	return l != nil && l.evicted.Version == e.Version && l.evicted.Count >= e.Count && l.lifetimes.Covers(lifetimes)
}

// evictedQuery selects evicted series of one metric as of one moment.
type evictedQuery struct {
	state     *evictedState
	cache     EvictedCache
	evicted   catalog.Evicted
	matchers  metric.Matchers
	lifetimes metric.Interval // the times that a series must reach, from its first to its last sample
}

// idsIn returns the selected series of a lookup that serves the query, ascending. Callers must not change them.
func (q *evictedQuery) idsIn(ctx context.Context, l *EvictedLookup, matchers metric.Matchers,
) ([]catalog.SeriesID, error) {
	ids, err := l.selected.Select(ctx, matchers, q.lifetimes)
	if err != nil || l.evicted.Count == q.evicted.Count {
		return ids, err
	}
	return catalog.Without(ids, q.state.resident), nil
}

// selectCached returns the selected series from the cached lookup of their whole metric, which it reads first if that
// pays. It returns nil if the caller has to scan the EndedIndex itself.
func (t *Table) selectCached(ctx context.Context, q *evictedQuery) (*catalog.Selected, []catalog.SeriesID, error) {
	whole, err := t.lookUpMetric(ctx, q)
	if whole == nil || err != nil {
		return nil, nil, err
	}
	ids, err := q.idsIn(ctx, whole, q.matchers)
	return whole.selected, ids, err
}

// lookUpMetric returns a lookup of the whole metric that serves q, or nil.
func (t *Table) lookUpMetric(ctx context.Context, q *evictedQuery) (*EvictedLookup, error) {
	if q.lifetimes.IsEmpty() {
		return nil, nil
	}
	place, d := q.cache.OfMetric(q.state.metric), t.demands.of(q.state.metric)
	switch plan := d.plan(q.evicted, q.lifetimes, place.Known); {
	case place.Known.serves(q.evicted, q.lifetimes):
		return place.Known, nil
	case plan.running != nil:
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-plan.running.done:
		}
		if found := plan.running.found; found.serves(q.evicted, q.lifetimes) {
			return found, nil
		}
		return nil, nil
	case plan.own != nil:
		return t.readAndKeep(ctx, q, place, plan.own)
	}
	return nil, nil
}

// errNoRoom ends the reading of a lookup that the cache cannot keep.
var errNoRoom = errors.New("the cache has no room for the series")

// readAndKeep carries out a reading. It returns nil if the cache has no room.
func (t *Table) readAndKeep(
	ctx context.Context, q *evictedQuery, place EvictedPlace, r *reading,
) (found *EvictedLookup, err error) {
	isFull := false
	defer func() { r.end(found, isFull) }() // also after a panic, since other queries wait for it
	room := reservation{cache: q.cache, bytesMax: place.BytesMax}
	defer room.release()
	selected, err := t.readMetric(ctx, q, r.lifetimes, place.Known, &room)
	if isFull = errors.Is(err, errNoRoom); isFull {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	room.release()
	found = &EvictedLookup{evicted: q.evicted, lifetimes: r.lifetimes, selected: selected}
	isFull = place.Keep(found)
	return found, nil
}

// readMetric reads the evicted series of a metric that reach lifetimes. Keys are the expensive part, so it takes the
// tags of as many series as possible from an earlier lookup, which may be nil or outdated.
func (t *Table) readMetric(
	ctx context.Context, q *evictedQuery, lifetimes metric.Intervals, earlier *EvictedLookup, room *reservation,
) (*catalog.Selected, error) {
	if lifetimes.Covers(metric.AllTime) && int64(q.evicted.Count)*catalog.SelectedRowBytes > room.bytesMax {
		return nil, errNoRoom
	}
	var previous *catalog.Selected
	if earlier != nil {
		previous = earlier.selected
	}
	b := catalog.NewSelectedBuilder(q.state.list.Name(q.state.metric), previous)
	for _, span := range lifetimes {
		filter := q.state.filter()
		filter.IDTo = catalog.SeriesID(q.state.list.Len() - 1) // Later series did not exist at that moment.
		filter.LastFrom, filter.FirstTo = span.From, span.To
		if previous != nil {
			unknown, err := t.copyKnown(ctx, q.state, filter, b, room)
			if err != nil {
				return nil, err
			}
			if unknown.IsEmpty() {
				continue
			}
			filter.LastFrom, filter.LastTo = unknown.From, unknown.To
		}
		err := t.scanMatching(ctx, q.state, filter, metric.Matchers{}, func(row catalog.Row, tags []metric.Tag) error {
			if b.Knows(row.ID) {
				return nil
			}
			if err := b.Add(row, tags); err != nil {
				return errIndex(err)
			}
			return room.cover(b)
		})
		if err != nil {
			return nil, err
		}
	}
	return b.Finish(), nil
}

// copyKnown adds the series of a filter whose tags b knows, and returns the hull of the others' newest samples.
func (t *Table) copyKnown(
	ctx context.Context, state *evictedState, filter EndedFilter, b *catalog.SelectedBuilder, room *reservation,
) (metric.Interval, error) {
	unknown := metric.NoTime
	err := t.scan(ctx, state, filter, func(row catalog.Row) error {
		if !b.AddKnown(row) {
			unknown = unknown.Hull(metric.Instant(row.Last))
		}
		return room.cover(b)
	})
	return unknown, err
}

// reservation is the memory of the cache that one reading holds.
type reservation struct {
	cache    EvictedCache
	bytesMax int64 // of the finished lookup
	bytes    int64
	releases []func()
}

// cover reserves the memory that b has gained, or returns errNoRoom.
func (r *reservation) cover(b *catalog.SelectedBuilder) error {
	const stepBytesMin, stepDivisor = 4 << 10, 8
	if b.Bytes() > r.bytesMax {
		return errNoRoom
	}
	missing := b.WorkingBytes() - r.bytes
	if missing <= 0 {
		return nil
	}
	step := max(missing, stepBytesMin, r.bytes/stepDivisor)
	release, ok := r.cache.Reserve(step)
	if !ok {
		return errNoRoom
	}
	r.bytes += step
	r.releases = append(r.releases, release)
	return nil
}

func (r *reservation) release() {
	for _, release := range r.releases {
		release()
	}
	r.releases = nil
}
