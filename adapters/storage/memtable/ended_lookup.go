package memtable

import (
	"context"
	"fmt"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// eventsBytesMax bounds the single events that a view reads when it is taken. They stay a batch in any case.
	eventsBytesMax = 1 << 20
	// lookupLead is how far a range in the past may move on before its evicted series are looked up again.
	lookupLead = 60 * minuteMicros
)

// EvictedCache keeps the lookups of one table. It need not invalidate them: a view checks what it gets.
type EvictedCache interface {
	// Get returns a lookup that was kept for the same metric and selector, or nil, and a function that replaces it.
	// from is the start of the query, by which the cache may keep several.
	Get(of catalog.MetricID, selector string, from int64) (_ *EvictedLookup, keep func(*EvictedLookup))
}

// EvictedLookup has all evicted series of a selector that reach some times. It is immutable.
type EvictedLookup struct {
	evicted   catalog.Evicted // of the metric, at that moment
	lifetimes metric.Interval
	selected  *catalog.Selected // nil if there are none
}

// Bytes returns the memory of the series.
func (l *EvictedLookup) Bytes() int64 {
	if l.selected == nil {
		return 0
	}
	return catalog.SelectedPagesBytes + l.selected.Bytes()
}

// serves reports whether l, which may be nil, has the rows that v would find in the index.
func (l *EvictedLookup) serves(v *View) bool {
	return l != nil && l.evicted == v.evicted && l.lifetimes.Covers(v.lifetimes())
}

// takeEvicted adds the evicted series to v itself, where they are cached like others, unless they are too many or
// mostly single events.
func (v *View) takeEvicted(ctx context.Context) error {
	b := v.batches
	selected, areEvents, err := b.lookUp(ctx)
	if selected == nil || err != nil {
		return err
	}
	if fits := b.charge(selected.Bytes()) == nil; !fits { // Batches may.
		b.next, b.width = 0, b.end
		return nil
	}
	all := b.viewOf(selected)
	if areEvents {
		b.first = all
		return nil
	}
	v.resident = v.ids
	v.ids = catalog.Union(v.ids, all.ids)
	v.all = catalog.Union(v.all, all.all)
	v.newest = append(v.newest, all.newest...)
	v.selected, v.list = all.selected, all.list
	return nil
}

// lookUp is read for the first range, which has all IDs, through the cache.
func (b *batches) lookUp(ctx context.Context) (_ *catalog.Selected, areEvents bool, err error) {
	v := &b.blank
	limits := batchLimits{series: b.needs.EvictedBytes, events: min(b.needs.EvictedBytes, eventsBytesMax)}
	if b.needs.Cache == nil || len(b.needs.Keys) > 0 {
		return b.read(ctx, v.lifetimes(), limits)
	}
	found := EvictedLookup{evicted: v.evicted, lifetimes: v.lifetimes()}
	known, keep := b.needs.Cache.Get(v.metric, b.selector(), found.lifetimes.From)
	switch {
	case known.serves(v):
		b.next = b.end
		return known.selected, false, nil
	case found.lifetimes.To >= v.evicted.Newest: // No series begins later.
		found.lifetimes.To = math.MaxInt64
	case known != nil && known.lifetimes.Contains(found.lifetimes.From):
		found.lifetimes.To += lookupLead
	}
	found.selected, areEvents, err = b.read(ctx, found.lifetimes, limits)
	if err == nil && !b.hasMore() && !areEvents {
		keep(new(found))
	}
	return found.selected, areEvents, err
}

// selector describes all that a lookup depends on, other than its metric and times.
func (b *batches) selector() string {
	keys, needsAll := b.neededTags()
	return fmt.Sprintf("%#v %q %t", b.blank.query.Matchers().List(), keys, needsAll)
}

// SelectedIn returns Selected without the evicted series that have no sample in a span. Callers must not change them.
func (v *View) SelectedIn(span metric.Interval) []catalog.SeriesID {
	if v.selected == nil || v.isBatch || len(v.newest) > 0 {
		return v.ids
	}
	return catalog.Union(v.resident, v.selected.Reaching(span.Intersect(v.lifetimes())))
}
