package archive

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/query/cursor"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// sourceReader reads some days from the shards: small metrics together, and each of the others with a cursor.
type sourceReader struct {
	shards shardReader
	times  calendar.TimeRange
	order  rawdata.Order

	names     []metric.Metric // listed and not read yet
	lastName  string          // that was listed
	moreNames bool
	together  int // how many metrics the next read takes

	ready []rawdata.Series // come first
	large *cursor.Cursor   // comes before names; may be nil
}

func (s ShardSource) newReader(first, end archive.Day, order rawdata.Order) *sourceReader {
	s.Page = cmp.Or(s.Page, cursor.Full)
	times, _ := calendar.NewTimeRange(new(first.Start()), new(end.Start()-1)) // at least one day
	return &sourceReader{shards: shardReader(s), times: times, order: order, moreNames: true, together: 1}
}

// Next implements outbound.SeriesSource.
func (r *sourceReader) Next(ctx context.Context) (series rawdata.Series, err error) {
	for err == nil {
		switch {
		case len(r.ready) > 0:
			series, r.ready = r.ready[0], r.ready[1:]
			return series, nil
		case r.large != nil && r.large.More():
			r.ready, err = r.large.Next(ctx, r.shards.Page, nil)
		case len(r.names) > 0:
			err = r.readMetrics(ctx)
		case r.moreNames:
			err = r.listNames(ctx)
		default:
			err = io.EOF
		}
	}
	return series, err
}

func (r *sourceReader) listNames(ctx context.Context) error {
	l, err := metric.NewListing(metric.ListingSpec{
		Kind: metric.ListMetrics, Reserved: true, After: r.lastName, Limit: r.shards.Page.Series,
		Since: r.times.From(), Before: r.times.To() + 1,
	})
	if err != nil {
		return err
	}
	page, err := outbound.Read(ctx, r.shards, reads.Target{}, reads.List{Listing: l})
	if err != nil {
		return err
	}
	r.moreNames = len(page) > l.Limit()
	for _, r.lastName = range page {
		name, err := metric.New(r.lastName)
		if err != nil {
			return err
		}
		if !name.IsClusterState() {
			r.names = append(r.names, name)
		}
	}
	return nil
}

// readMetrics reads the next metrics, and takes their size as an estimate for the following ones.
func (r *sourceReader) readMetrics(ctx context.Context) error {
	const growth = 4
	n, size := min(r.together, len(r.names)), r.shards.Page
	selectors := make([]rawdata.Selector, n)
	for i := range selectors {
		selectors[i] = rawdata.Selector{Metric: r.names[i], Range: r.times}
	}
	q, err := rawdata.NewQuery(selectors...)
	if err != nil {
		return err
	}
	result := make(rawdata.Result, 1)
	if n == 1 {
		r.large = cursor.New(r.shards, reads.Target{}, selectors[0], r.order)
		result[0], err = r.large.Next(ctx, size, nil)
	} else {
		memory := outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(nil), size.Bytes)
		q = q.Deferring(size.Samples).WithMemoryBudget(memory)
		result, err = outbound.Read(ctx, r.shards, reads.Target{}, reads.Samples{Query: q})
	}
	if n > 1 && (cursor.IsTooLarge(err) || slices.ContainsFunc(result, cursor.HasDeferred)) {
		r.together = 1
		return nil
	}
	if err != nil {
		return err
	}
	for _, found := range result {
		cursor.SortByKey(found)
	}
	r.ready, r.names = slices.Concat(result...), r.names[n:]
	fitting := min(n*size.Samples/2/(result.Len()+1), n*size.Series/(len(r.ready)+1))
	r.together = max(1, min(n*growth, fitting, batchMetricsMax))
	return nil
}
