package memtable

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// batchBytesMax bounds the memory of the evicted series that a query holds at a time.
const batchBytesMax = 4 << 20

// batches reads the series that were evicted when a view was taken, by ranges of their IDs. It relies on the index
// keeping their rows: the adapter repeats a query during which a flush has removed some.
type batches struct {
	table *Table
	state *evictedState
	needs Needs
	blank View // without series

	next, end int64 // the IDs that are left; end is exclusive
	width     int64 // of the next range
	narrowed  bool  // the last range had too many series
	first     *View // read, and not yet passed on
}

// batchesLocked returns the batches of a view that was taken under the same lock, or nil if it needs none.
func (t *Table) batchesLocked(v *View, needs Needs) *batches {
	if v.from > v.to || !v.evicted.Reaches(v.lifetimes().From) {
		return nil
	}
	end := int64(v.list.Len())
	b := &batches{table: t, state: t.evictedStateOfLocked(&v.selection), needs: needs, blank: *v, end: end, width: end}
	b.blank.parts = nil
	b.blank.isBatch = true
	return b
}

// lifetimes returns the times that a series must reach, from its first to its last sample, to count for the query.
func (v *View) lifetimes() metric.Interval {
	times := metric.Interval{From: v.from, To: v.to}
	if q := v.query; q.HasTimeline() && !q.OnlyNewest() {
		times.From = min(times.From, int64(q.ActiveFrom()))
		// A series that begins later here may have an earlier sample in the archive.
		if _, needsLater := q.Later(); needsLater && q.NeedsEdges() {
			times.To = int64(metric.TimestampMax)
		}
	}
	return times
}

// EachBatch calls use with views of the selected series that v lacks, as of the same moment. Each is charged to the
// query until use returns. It may be called once.
func (v *View) EachBatch(ctx context.Context, use func(*View) error) (err error) {
	for b := v.batches; err == nil && b.hasMore(); b.first = nil {
		batch := b.first
		if batch == nil {
			batch, err = b.readNext(ctx)
		}
		if batch != nil && err == nil {
			err = cmp.Or(use(batch), b.charge(-batch.selected.Bytes()))
		}
	}
	return err
}

// hasMore reports whether there may be another batch. b may be nil.
func (b *batches) hasMore() bool { return b != nil && (b.first != nil || b.next < b.end) }

// readNext returns a view of the next range, or nil as read does.
func (b *batches) readNext(ctx context.Context) (*View, error) {
	selected, _, err := b.read(ctx, b.blank.lifetimes(), batchLimits{series: batchBytesMax, events: batchBytesMax})
	if selected == nil || err != nil {
		return nil, err
	}
	return b.viewOf(selected), b.charge(selected.Bytes())
}

// batchLimits bound the bytes of a batch. events applies if most of its series have one sample.
type batchLimits struct{ series, events int64 }

// read returns the series of the next range that reach lifetimes, and whether most have one sample. It returns nil if
// the range has none, or too many; a narrower one is then tried next.
func (b *batches) read(
	ctx context.Context, lifetimes metric.Interval, limits batchLimits,
) (selected *catalog.Selected, areEvents bool, err error) {
	end := min(b.next+b.width, b.end)
	selected = catalog.NewSelected()
	events, bytesMax := 0, limits.series
	err = b.scan(ctx, end, lifetimes, func(row catalog.Row, tags []metric.Tag) error {
		if row.First == row.Last {
			events++
		}
		if err := selected.Add(row, b.blank.query.Metric(), tags); err != nil {
			return errIndex(err)
		}
		areEvents, bytesMax = 2*events > selected.Len(), limits.series
		if areEvents {
			bytesMax = limits.events
		}
		if selected.Bytes() > bytesMax && end > b.next+1 {
			return errEnough
		}
		return nil
	})
	ids := selected.Finish()
	if err != nil || !b.advance(end, ids, float64(selected.Bytes())/float64(max(1, bytesMax))) || len(ids) == 0 {
		return nil, false, err
	}
	return selected, areEvents, nil
}

// viewOf returns a view of those selected series that count for the query.
func (b *batches) viewOf(selected *catalog.Selected) *View {
	batch := new(b.blank)
	ids := selected.Reaching(batch.lifetimes())
	batch.ids, batch.all = ids, ids
	batch.selected, batch.list = selected, batch.list.With(selected)
	if b.needs.Newest {
		b.table.mu.RLock()
		batch.newest = b.table.takeNewestLocked(&batch.selection, batch.from, batch.to)
		b.table.mu.RUnlock()
	}
	return batch
}

// advance chooses the next range, after the one up to end has filled a fraction of a batch with ids. It reports
// whether these are all of that range.
func (b *batches) advance(end int64, ids []catalog.SeriesID, fill float64) (complete bool) {
	const fillWanted, growthMax = 0.75, 8
	complete = fill <= 1 || len(ids) == 0 || end == b.next+1
	switch {
	case complete && len(ids) > 0:
		b.width = 1 + int64(float64(end-int64(ids[0]))*min(fillWanted/fill, growthMax))
	case complete:
		b.width *= growthMax
	case b.narrowed:
		b.width = (end - b.next) / 2
	default: // Rows are mostly in the order of their IDs.
		b.width = int64(ids[len(ids)/2]) - b.next + 1
	}
	b.narrowed = !complete
	if complete {
		b.next = end
	}
	return complete
}

// scan calls use for the selected series of the range up to end, with the tags that the query needs.
func (b *batches) scan(
	ctx context.Context, end int64, lifetimes metric.Interval, use func(catalog.Row, []metric.Tag) error,
) error {
	matchers := b.blank.query.Matchers()
	filter := b.state.filter()
	filter.IDFrom, filter.IDTo = catalog.SeriesID(b.next), catalog.SeriesID(end-1)
	filter.LastFrom, filter.FirstTo = lifetimes.From, lifetimes.To
	filter.Keys = b.needs.Keys
	keys, needsAll := b.neededTags()
	switch {
	case needsAll:
		return b.table.scanMatching(ctx, b.state, filter, matchers, use)
	case len(keys) == 0 && matchers.IsZero():
		return b.table.scan(ctx, b.state, filter, func(row catalog.Row) error { return use(row, nil) })
	}
	return b.table.scanMatching(ctx, b.state, filter, matchers, func(row catalog.Row, tags []metric.Tag) error {
		return use(row, slices.DeleteFunc(tags, func(t metric.Tag) bool { return !slices.Contains(keys, t.Key) }))
	})
}

// neededTags returns the keys of the tags that the query needs, unless it needs all.
func (b *batches) neededTags() (keys []string, needsAll bool) {
	switch q := &b.blank.query; {
	case b.needs.Tags != nil:
		return b.needs.Tags, false
	case !b.needs.OnlyFolds || q.NeedsSeries():
		return nil, true
	case q.HasSteps():
		return append(slices.Clone(q.GroupBy()), metric.TemporalityTag), false
	default:
		return q.GroupBy(), false
	}
}

func (b *batches) charge(bytes int64) error {
	if memory := b.blank.query.MemoryBudget(); memory != nil {
		return memory.Take(bytes)
	}
	return nil
}
