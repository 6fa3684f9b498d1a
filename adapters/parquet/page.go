package parquet

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// ArchivePlanPage implements outbound.ArchiveReader. It takes the first part of a day as typical of it. An unordered
// page ends with a day, since each part has samples of all its times.
func (a *Archive) ArchivePlanPage(
	ctx context.Context, view archive.View, q rawdata.PageQuery,
) (rawdata.PagePlan, error) {
	r := a.newReader(view)
	s := r.selection(q.Metric, q.Matchers, q.Range.Interval())
	plan, room := rawdata.OnePage, 1.0
	err := r.eachDay(ctx, s, forward, func(v archive.Version) error {
		e, err := r.excerpt(ctx, v, s.only())
		times := s.within.Intersect(metric.Between(e.First, e.Last))
		if err != nil || len(e.parts) == 0 || times.IsEmpty() {
			return err
		}
		pieces, err := r.pieces(ctx, e.parts[0], s.only())
		if err != nil || len(pieces) == 0 {
			return err
		}
		width := float64(times.To - times.From + 1)
		samples := float64(e.Samples) * width / float64(e.Last-e.First+1)
		series := samples * float64(len(pieces)) / float64(pieces[len(pieces)-1].samples.to-pieces[0].samples.from)
		pages := max(samples/float64(q.Samples), series/float64(q.Series))
		switch {
		case pages <= room:
			room -= pages
			return nil
		case !q.Unordered:
			plan.End = metric.Timestamp(times.From + int64(width*room/pages))
		case room < 1:
			plan.End = v.Day.Start()
		default:
			plan = rawdata.PagePlan{End: (v.Day + 1).Start(), Crowded: series > float64(q.Series)}
		}
		s.within = metric.NoTime
		return nil
	})
	return plan, err
}

// nextKeys lists the series of a metric after a key that may have samples in the listing's times. Parts ascend by key,
// so it reads only a few of each day.
func (r *reader) nextKeys(ctx context.Context, l metric.Listing) (keys []string, err error) {
	from, to := l.Times()
	s := r.selection(l.Metric(), l.Matchers(), metric.Between(from, to))
	s.after = l.After()
	err = r.walk(ctx, s, forward, func(_ *part, targets []target) error {
		found := make([]string, len(targets))
		for i, t := range targets {
			found[i] = t.Key
		}
		keys = l.Merge([][]string{keys, found})
		if len(keys) == l.ItemsMax() {
			s.upTo = keys[len(keys)-1]
		}
		return nil
	})
	return keys, err
}
