package memtable

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// EndedIndex holds the ended series of a shard as of a flush, see Generation.Ended. It has all that was flushed before
// a call. The table ignores the rows of series that are in its catalog or have lost their samples since.
type EndedIndex interface {
	// Scan calls use once for each row that filter selects. use must not use the index.
	Scan(ctx context.Context, filter EndedFilter, use func(catalog.Row) error) error
	// Hashes calls use with the KeyHash of every row, at least once. The shard's writes wait for it.
	Hashes(ctx context.Context, use func(hash uint32)) error
	// BegunBefore is History.BegunBefore for the shard. The caller of PlanRemoval plans again if rows were removed from
	// the file meanwhile.
	BegunBefore(ctx context.Context, series []SeriesRef, before int64) (Begun, error)
	// Cache returns the cache for one read that begins after the call.
	Cache() EvictedCache
}

// EndedFilter selects rows of an EndedIndex. All bounds are inclusive.
type EndedFilter struct {
	Metrics          []catalog.MetricID // unless empty, the only metrics
	IDFrom, IDTo     catalog.SeriesID
	LastFrom, LastTo int64
	FirstTo          int64
	Keys             []string // unless empty, the only keys
	Contains         []string // substrings of the key
	Nth              int      // unless 0, only the row that has so many before it in the order of Last
	WithKeys         bool     // otherwise Row.Key may be empty
	ForWrite         bool     // the shard's writes wait for the result
}

// allEnded returns the filter that selects every row.
func allEnded() EndedFilter {
	return EndedFilter{IDTo: math.MaxUint32, LastFrom: math.MinInt64, LastTo: math.MaxInt64, FirstTo: math.MaxInt64}
}

// UseIndex lets the table evict the ended series of the generations that it drops. Call it before the table is shared.
func (t *Table) UseIndex(index EndedIndex) { t.ended = index }

// evictedCache returns the cache for a read that begins after the call, or nil if the table evicts no series.
func (t *Table) evictedCache() EvictedCache {
	if t.ended == nil {
		return nil
	}
	return t.ended.Cache()
}

// evictedAttemptsMax bounds the attempts of a read during which series are evicted or lose samples.
const evictedAttemptsMax = 8

var errEvicting = fault.New(fault.Unavailable, "shard_rewritten", "ended series were rewritten meanwhile; try again").
	WithRetryAfter(time.Second)

// evictedState decides which rows of the index were evicted series at one moment. It is for one goroutine.
type evictedState struct {
	list      catalog.List
	deletions []deletion
	retention Retention
	hidden    map[catalog.MetricID][]Tombstone // cache: what is deleted or expired

	metric   catalog.MetricID   // of a selection
	version  uint64             // of its evicted series
	resident []catalog.SeriesID // its series in the catalog
}

// evictedState returns the present state. Even the appending goroutine needs the lock, since flushes drop deletions.
func (t *Table) evictedState() *evictedState {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.evictedStateLocked()
}

func (t *Table) evictedStateLocked() *evictedState {
	return &evictedState{list: t.mu.catalog.Series(), deletions: t.mu.deletions, retention: t.mu.retention}
}

// evictedStateOfLocked returns the state for the metric of a selection that was made under the same lock, or nil if it
// has no evicted series.
func (t *Table) evictedStateOfLocked(s *selection) *evictedState {
	if s.evicted.Count == 0 {
		return nil
	}
	state := t.evictedStateLocked()
	state.metric, state.version, state.resident = s.metric, s.evicted.Version, s.all
	return state
}

// isOf reports whether the evicted series of a later selection are still those of e, which may be nil, except for some
// that are back in the catalog.
func (e *evictedState) isOf(s *selection) bool {
	return e != nil && e.metric == s.metric && e.version == s.evicted.Version
}

// filter returns the filter for all rows of the selection's metric.
func (e *evictedState) filter() EndedFilter {
	filter := allEnded()
	filter.Metrics = []catalog.MetricID{e.metric}
	return filter
}

// has reports whether a row is that of an evicted series. If its newest sample is hidden, all are: a deletion loads the
// series that may keep some.
func (e *evictedState) has(row *catalog.Row) bool {
	if e.list.Has(row.ID) || !e.list.HasMetric(row.Metric) {
		return false
	}
	hidden, known := e.hidden[row.Metric]
	if !known {
		expired := Tombstone{From: math.MinInt64, To: int64(e.retention.Of(e.list.Name(row.Metric))) - 1}
		hidden = append(tombstonesOf(e.deletions, row.Metric), expired)
		if e.hidden == nil {
			e.hidden = map[catalog.MetricID][]Tombstone{}
		}
		e.hidden[row.Metric] = hidden
	}
	return !hides(hidden, row.ID, row.Last)
}

// errEnough ends a scan early, and is not returned by it.
var errEnough = errors.New("no more rows are needed")

// scan calls use for the evicted series of state that filter selects, or for all such rows if state is nil.
func (t *Table) scan(ctx context.Context, state *evictedState, filter EndedFilter, use func(catalog.Row) error) error {
	err := t.ended.Scan(ctx, filter, func(row catalog.Row) error {
		if state != nil && !state.has(&row) {
			return nil
		}
		return use(row)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return fmt.Errorf("read ended series: %w", err)
	}
	return nil
}

// scanMatching is scan for the series that also match. The tags are valid until use returns.
func (t *Table) scanMatching(ctx context.Context, state *evictedState, filter EndedFilter, matchers metric.Matchers,
	use func(catalog.Row, []metric.Tag) error,
) error {
	required, _ := matchers.AppendTags(nil)
	for _, tag := range required {
		filter.Contains = append(filter.Contains, string(metric.AppendTag(nil, tag)))
	}
	filter.WithKeys = true
	var tags []metric.Tag
	valueOf := func(key string) (string, bool) {
		if i := slices.IndexFunc(tags, func(t metric.Tag) bool { return t.Key == key }); i >= 0 {
			return tags[i].Value, true
		}
		return "", false
	}
	return t.scan(ctx, state, filter, func(row catalog.Row) (err error) {
		if ctx.Err() != nil { // A pattern may take a millisecond.
			return context.Cause(ctx)
		}
		if _, tags, err = catalog.SplitKey(row.Key, tags[:0]); err != nil {
			return errIndex(err)
		}
		if !matchers.MatchFunc(valueOf) {
			return nil
		}
		return use(row, tags)
	})
}

// newestOfLocked returns the newest sample of a selected series, unless it has none or was evicted after the selection.
func (t *Table) newestOfLocked(s *selection, id catalog.SeriesID, parts *catalog.Parts,
) (at int64, value float64, ok bool) {
	if s.selected == nil || t.mu.catalog.Series().Has(id) {
		return t.mu.catalog.Newest(id)
	}
	return s.selected.Newest(id, parts)
}
