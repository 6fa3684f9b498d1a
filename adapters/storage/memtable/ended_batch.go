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

// takeEvicted adds the evicted series to v itself, where they are cached like others, unless they are too many or
// mostly single events.
func (v *View) takeEvicted(ctx context.Context) error {
	all, events, err := v.batches.read(ctx, v.batches.needs.EvictedBytes)
	if all == nil || err != nil {
		return err
	}
	if 2*events > len(all.all) {
		v.batches.first = all
		return nil
	}
	v.ids = catalog.Union(v.ids, all.ids)
	v.all = catalog.Union(v.all, all.all)
	v.newest = append(v.newest, all.newest...)
	v.selected, v.list = all.selected, all.list
	return nil
}

// EachBatch calls use with views of the selected series that v lacks, as of the same moment. Each is charged to the
// query until use returns. It may be called once.
func (v *View) EachBatch(ctx context.Context, use func(*View) error) (err error) {
	for b := v.batches; err == nil && b.hasMore(); b.first = nil {
		batch := b.first
		if batch == nil {
			batch, _, err = b.read(ctx, batchBytesMax)
		}
		if batch != nil && err == nil {
			err = cmp.Or(use(batch), b.charge(-batch.selected.Bytes()))
		}
	}
	return err
}

// hasMore reports whether there may be another batch. b may be nil.
func (b *batches) hasMore() bool { return b != nil && (b.first != nil || b.next < b.end) }

// read returns a view of the next range, and how many of its series have one sample. The view is nil if the range has
// no series, or more than bytesMax of them; a narrower one is then tried next.
func (b *batches) read(ctx context.Context, bytesMax int64) (batch *View, events int, err error) {
	end := min(b.next+b.width, b.end)
	selected := catalog.NewSelected()
	err = b.scan(ctx, end, func(row catalog.Row, tags []metric.Tag) error {
		if row.First == row.Last {
			events++
		}
		if err := selected.Add(row, b.blank.query.Metric(), tags); err != nil {
			return errIndex(err)
		}
		if selected.Bytes() > bytesMax && end > b.next+1 {
			return errEnough
		}
		return nil
	})
	ids := selected.Finish()
	if err != nil || !b.advance(end, ids, float64(selected.Bytes())/float64(max(1, bytesMax))) || len(ids) == 0 {
		return nil, 0, err
	}
	batch = new(b.blank)
	batch.ids, batch.all = ids, ids
	batch.selected, batch.list = selected, batch.list.With(selected)
	if b.needs.Newest {
		b.table.mu.RLock()
		batch.newest = b.table.takeNewestLocked(&batch.selection, batch.from, batch.to)
		b.table.mu.RUnlock()
	}
	return batch, events, b.charge(selected.Bytes())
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
func (b *batches) scan(ctx context.Context, end int64, use func(catalog.Row, []metric.Tag) error) error {
	q := b.blank.query
	filter := b.state.filter()
	filter.IDFrom, filter.IDTo = catalog.SeriesID(b.next), catalog.SeriesID(end-1)
	lifetimes := b.blank.lifetimes()
	filter.LastFrom, filter.FirstTo = lifetimes.From, lifetimes.To
	filter.Keys = b.needs.Keys
	switch {
	case !b.needs.OnlyFolds || q.NeedsSeries() || q.HasSteps():
		return b.table.scanMatching(ctx, b.state, filter, q.Matchers(), use)
	case len(q.GroupBy()) == 0 && q.Matchers().IsZero():
		return b.table.scan(ctx, b.state, filter, func(row catalog.Row) error { return use(row, nil) })
	}
	grouping := q.GroupBy()
	return b.table.scanMatching(ctx, b.state, filter, q.Matchers(), func(row catalog.Row, tags []metric.Tag) error {
		return use(row, slices.DeleteFunc(tags, func(t metric.Tag) bool { return !slices.Contains(grouping, t.Key) }))
	})
}

func (b *batches) charge(bytes int64) error {
	if memory := b.blank.query.MemoryBudget(); memory != nil {
		return memory.Take(bytes)
	}
	return nil
}
