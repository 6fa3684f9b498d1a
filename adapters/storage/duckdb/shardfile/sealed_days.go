package shardfile

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// EachDay calls use with the stored totals of the source's sealed runs. They ignore masks and cut-offs.
func (s Source) EachDay(ctx context.Context, use func(*Run, DayTotal)) error {
	for _, f := range BySealedFile(s.Runs) {
		wanted, all := keyed(f.Runs), NewExtent(f.Runs).windows
		text := "SELECT gen, since, metric_id, day, samples, bytes, digest FROM " + f.File.Catalog(s.Shard) +
			".days WHERE since >= $1 AND since <= $2"
		args := []any{all[0].Span().From, all[len(all)-1].Span().To}
		err := s.Sealed(ctx, f.File, text, args, func(chunk engine.DataChunk) error {
			since, metrics, days := chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3)
			samples, bytes, digests := chunk.Int64s(4), chunk.Int64s(5), chunk.Int64s(6)
			for row, gen := range chunk.Int64s(0) {
				if r := wanted[runKey{gen, since[row], f.File.SHA256}]; r != nil {
					use(r, DayTotal{
						Metric: catalog.MetricID(metrics[row]), Day: archive.Day(days[row]),
						Samples: samples[row], Bytes: bytes[row], Digest: uint64(digests[row]),
					})
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// EachLiveDay is EachDay with the totals of what masks leave, besides all. It reads no samples. A series that is masked
// is taken to be spread over the days of its run like the rest of its metric.
func (s Source) EachLiveDay(ctx context.Context, use func(r *Run, live, all DayTotal)) error {
	type part struct {
		run    runKey
		metric catalog.MetricID
	}
	type count struct{ all, live int64 }
	counts := map[part]count{}
	for _, f := range BySealedFile(s.Runs) {
		if !slices.ContainsFunc(f.Runs, func(r Run) bool { return len(r.Masks) > 0 }) {
			continue
		}
		wanted := keyed(f.Runs)
		text := "SELECT " + placeSQL + ", gen, since, count FROM " + f.File.Catalog(s.Shard) + ".packs"
		err := s.Sealed(ctx, f.File, text, nil, func(chunk engine.DataChunk) error {
			gens, since, samples := chunk.Int64s(1), chunk.Int64s(2), chunk.Int64s(3)
			for row, at := range chunk.Int64s(0) {
				of := part{runKey{gens[row], since[row], f.File.SHA256}, MetricAt(at)}
				if r := wanted[of.run]; r != nil && len(r.Masks) > 0 {
					n := counts[of]
					n.all += samples[row]
					if !r.Hides(at) {
						n.live += samples[row]
					}
					counts[of] = n
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return s.EachDay(ctx, func(r *Run, all DayTotal) {
		live := DayTotal{Metric: all.Metric, Day: all.Day, Samples: all.Samples, Bytes: all.Bytes}
		if n := counts[part{r.key(), all.Metric}]; n.live < n.all {
			share := float64(n.live) / float64(n.all)
			live.Samples, live.Bytes = int64(float64(all.Samples)*share), int64(float64(all.Bytes)*share)
		}
		use(r, live, all)
	})
}

// Keys reads the keys of series, active or ended, from a head of the given format.
func (s Source) Keys(ctx context.Context, format Format, ids []catalog.SeriesID) (map[catalog.SeriesID]string, error) {
	keys := make(map[catalog.SeriesID]string, len(ids))
	if len(ids) == 0 {
		return keys, nil
	}
	const where = " WHERE %[1]s >= $1 AND %[1]s <= $2 AND %[1]s IN (SELECT unnest($3::BIGINT[]))"
	text := "SELECT id, key FROM " + s.Catalog + ".series" + fmt.Sprintf(where, "id")
	if format >= FormatEnded { // In one statement, since a flush moves series between the tables.
		text += " UNION ALL SELECT series_id, key FROM " + s.Catalog + ".ended" + fmt.Sprintf(where, "series_id")
	}
	args := []any{int64(slices.Min(ids)), int64(slices.Max(ids)), int64sOf(ids)}
	err := s.Stream(ctx, text, args, func(chunk engine.DataChunk) error {
		for row, id := range chunk.Int64s(0) {
			keys[catalog.SeriesID(id)] = chunk.StringAt(1, row)
		}
		return nil
	})
	return keys, err
}

// HeadMetrics returns the metrics in the source's runs of the head, and maybe in the runs between those.
func (s Source) HeadMetrics(ctx context.Context) (metrics []catalog.MetricID, err error) {
	for _, t := range s.tables() {
		if t.File != nil {
			continue
		}
		err := s.stream(ctx, t, "SELECT DISTINCT metric_id"+t.from, func(chunk engine.DataChunk) error {
			for _, id := range chunk.Int64s(0) {
				metrics = append(metrics, catalog.MetricID(id))
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return metrics, nil
}
