package memtable

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// searchSpan is the first span that a search reads, in microseconds.
	searchSpan = 60_000_000
	// searchGrowth is the factor by which each further span grows. Whatever the sample interval, about as many samples
	// are read as fit into one span.
	searchGrowth = 8
	// searchSpans is the number of growing spans, which cover 30 years together. All other time is read as one span.
	searchSpans = 9
)

// search looks for the samples of some series of a view that are nearest to a time.
type search struct {
	table *Table
	view  *View
	read  PastReader
}

// visitor gets the samples of a series one by one, until it has enough.
type visitor func(id catalog.SeriesID, p aggregate.Point) (isEnough bool)

// backward visits the samples of ids in the span of a view, the newest first.
func (s search) backward(ctx context.Context, in *View, ids []catalog.SeriesID, visit visitor) (err error) {
	part, to := *in, in.to
	for n, span := 0, int64(searchSpan); err == nil && len(ids) > 0 && in.from <= to; n, span = n+1, span*searchGrowth {
		part.from, part.to = in.from, to
		if n < searchSpans {
			part.from = max(in.from, to-span)
		}
		ids, err = s.readSpan(ctx, &part, ids, func(id catalog.SeriesID, samples []rawdata.Column) bool {
			for _, c := range slices.Backward(samples) {
				for i, value := range slices.Backward(c.Values()) {
					if visit(id, aggregate.Point{At: metric.Timestamp(c.At(i)), Value: value}) {
						return true
					}
				}
			}
			return false
		})
		to = part.from - 1
	}
	return err
}

// before visits the samples of ids before the range, the newest first.
func (s search) before(ctx context.Context, ids []catalog.SeriesID, visit visitor) error {
	q := &s.view.query
	if len(ids) == 0 || !q.NeedsLead() {
		return nil
	}
	past, err := s.table.viewBeside(ctx, s.view, q.Earlier())
	if err != nil {
		return err
	}
	past.from = max(past.from, int64(q.LeadsFrom()))
	return s.backward(ctx, past, ids, visit)
}

// after visits the samples of ids after the range, the oldest first.
func (s search) after(ctx context.Context, ids []catalog.SeriesID, visit visitor) error {
	q, needed := s.view.query.Later()
	if len(ids) == 0 || !needed {
		return nil
	}
	part, err := s.table.viewBeside(ctx, s.view, q)
	if err != nil {
		return err
	}
	from, end := part.from, part.to
	for span := int64(searchSpan); err == nil && len(ids) > 0 && from <= end; span *= searchGrowth {
		part.from, part.to = from, min(end, from+span)
		ids, err = s.readSpan(ctx, part, ids, func(id catalog.SeriesID, samples []rawdata.Column) bool {
			for _, c := range samples {
				for i, value := range c.Values() {
					if visit(id, aggregate.Point{At: metric.Timestamp(c.At(i)), Value: value}) {
						return true
					}
				}
			}
			return false
		})
		from = part.to + 1
		ids = s.table.notBefore(s.view, ids, from)
	}
	return err
}

// readSpan passes the samples of ids in a view to take, and returns the series for which it has not had enough.
func (s search) readSpan(
	ctx context.Context, part *View, ids []catalog.SeriesID, take func(catalog.SeriesID, []rawdata.Column) bool,
) (left []catalog.SeriesID, err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	isDone := make([]bool, len(ids))
	err = s.read(part, ids, func(id catalog.SeriesID, samples []rawdata.Column) {
		i, _ := slices.BinarySearch(ids, id)
		isDone[i] = take(id, samples)
	})
	for i, id := range ids {
		if !isDone[i] {
			left = append(left, id)
		}
	}
	return left, err
}
