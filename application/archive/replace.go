package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// checkReplaceable returns an error if the archive has samples of a day that the shards lack, although they were not
// deleted, corrected or expired. The archive may then have their last copy.
func (a *Archiver) checkReplaceable(ctx context.Context, s archive.State, day archive.Day) error {
	if v, found := s.Version(day); found {
		return a.checkCounts(ctx, s, v)
	}
	all := s.WithFormer()
	v, found := all.Version(day)
	if !found {
		return nil
	}
	// The day was reopened. A correction changes the number of samples in a millisecond, but never empties it.
	shards := dayCursor{source: a.Shards.Read(day)}
	err := a.Files.ReadDay(ctx, s.URL, v, all.View().Hidden, func(of metric.Series, times []int64, _ []float64) error {
		for _, at := range times {
			if has, err := shards.seek(ctx, of, metric.Timestamp(at).MillisecondStart()); err != nil || !has {
				return cmp.Or(err, errShardsLack(day, of.Key()+" at "+metric.Timestamp(at).String()))
			}
		}
		return nil
	})
	if isDamage(err) { // The shards have the only readable copy.
		return nil
	}
	return err
}

// checkCounts is checkReplaceable for a day that has stayed closed. It needs only the manifest; if that is damaged,
// nothing of the version can be read.
func (a *Archiver) checkCounts(ctx context.Context, s archive.State, v archive.Version) error {
	surplus, err := a.surplusOf(ctx, s, v)
	if err != nil && !isDamage(err) {
		return err
	}
	byName := func(a, b metric.Metric) int { return cmp.Compare(a.String(), b.String()) }
	for _, name := range slices.SortedFunc(maps.Keys(surplus), byName) {
		deletes := func(d archive.Deletion) bool { return d.Overlaps(v.Day) && slices.Contains(d.Metrics, name) }
		deleted := a.awaitsPurge(s, v) && slices.ContainsFunc(s.Deletions, deletes)
		if surplus[name] > 0 && !deleted {
			return errShardsLack(v.Day, name.String())
		}
	}
	return nil
}

func errShardsLack(day archive.Day, series string) error {
	return fault.Newf(fault.Unavailable, archive.CodeDiffers,
		"the archived day %s is not replaced, because it has samples that the shards lack, first of %s; "+
			"if their deletion failed, repeat it; otherwise choose a side with raftmetrics archive detach, "+
			"archive set URL and archive adopt", day, series)
}

// surplusOf returns how many more samples a version has than the shards, for the metrics in which they differ. Where a
// part of the day has expired, the shards may have fewer.
func (a *Archiver) surplusOf(ctx context.Context, s archive.State, v archive.Version) (map[metric.Metric]int64, error) {
	manifest, err := a.Files.Manifest(ctx, s.URL, v)
	if err != nil {
		return nil, err
	}
	surplus := map[metric.Metric]int64{}
	for _, m := range manifest.Metrics {
		name, err := metric.New(m.Name)
		if err != nil {
			return nil, err
		}
		surplus[name] = m.Samples
	}
	for source := a.Shards.Read(v.Day); ; {
		series, err := source.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		surplus[series.Series.Name().Clone()] -= int64(series.Len())
	}
	maps.DeleteFunc(surplus, func(name metric.Metric, n int64) bool {
		expires := func(c archive.Cutoffs) bool { return c.Hides(name, v.Day.Start()) }
		return n == 0 || (n > 0 && slices.ContainsFunc(s.Cutoffs, expires))
	})
	return surplus, nil
}

// dayCursor moves forward through the samples of a day.
type dayCursor struct {
	source outbound.SeriesSource
	rest   rawdata.Series // the columns that it has not passed
}

// seek moves to a millisecond of a series, and reports whether that has a sample.
func (c *dayCursor) seek(ctx context.Context, series metric.Series, start metric.Timestamp) (_ bool, err error) {
	for err == nil {
		if len(c.rest.Columns) == 0 {
			c.rest, err = c.source.Next(ctx)
			continue
		}
		order := cmp.Or(cmp.Compare(c.rest.Series.Name().String(), series.Name().String()),
			cmp.Compare(c.rest.Series.Key(), series.Key()))
		if order > 0 {
			return false, nil
		}
		column := &c.rest.Columns[0]
		if i := column.From(0, int64(start)); order == 0 && i < column.Len() {
			return column.At(i) < int64(start+metric.Millisecond), nil
		}
		c.rest.Columns = c.rest.Columns[1:]
	}
	if errors.Is(err, io.EOF) {
		return false, nil
	}
	return false, err
}
