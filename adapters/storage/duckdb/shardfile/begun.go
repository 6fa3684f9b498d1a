package shardfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
)

// BegunBefore returns those of places that have a sample before a time.
//
// Most series have a sample shortly before that time, so the runs of its last day are read first, one by one, newest
// first. The series that are left are mostly younger. They have higher numbers than those in earlier runs, so DuckDB
// skips nearly all of these.
func (s Source) BegunBefore(ctx context.Context, places []Place, before int64) (_ memtable.Begun, err error) {
	left := make(map[Place]struct{}, len(places))
	for _, place := range places {
		left[place] = struct{}{}
	}
	begun := memtable.Begun{}
	found := func(place Place, by int64) {
		if _, wanted := left[place]; wanted {
			delete(left, place)
			begun[SeriesAt(place)] = min(by, before-1)
		}
	}
	runs := slices.DeleteFunc(slices.Clone(s.Runs), func(r Run) bool { return r.From >= before })
	slices.SortFunc(runs, func(a, b Run) int {
		return cmp.Or(cmp.Compare(b.span().To, a.span().To), cmp.Compare(b.To, a.To))
	})
	for len(runs) > 0 && len(left) > 0 && err == nil {
		part := s.and(boundsOf(left))
		runs = withoutOlder(runs, left)
		if len(runs) == 0 {
			break
		}
		if runs[0].span().To < before-DayMicros {
			part.Runs, runs = runs, nil
		} else {
			part.Runs, runs = runs[:1], runs[1:]
		}
		if part.Runs[0].To < before {
			err = part.eachPlace(ctx, found)
			continue
		}
		err = part.Each(ctx, func(p *Chunk) error {
			if p.From < before {
				found(p.Of, p.From)
			}
			return nil
		})
	}
	return begun, err
}

// withoutOlder removes the sealed runs whose series all have lower IDs than places.
func withoutOlder(runs []Run, places map[Place]struct{}) []Run {
	lowest := int64(math.MaxInt64)
	for place := range places {
		lowest = min(lowest, int64(SeriesAt(place)))
	}
	return slices.DeleteFunc(runs, func(r Run) bool { return r.File != nil && r.File.SeriesIn.To < lowest })
}

// boundsOf returns a condition that holds for the rows of places, and by which DuckDB can skip blocks.
func boundsOf(places map[Place]struct{}) string {
	all := slices.Collect(maps.Keys(places))
	bySeries := func(a, b Place) int { return cmp.Compare(SeriesAt(a), SeriesAt(b)) }
	return fmt.Sprintf("metric_id BETWEEN %d AND %d AND series_id BETWEEN %d AND %d",
		metricAt(slices.Min(all)), metricAt(slices.Max(all)),
		SeriesAt(slices.MinFunc(all, bySeries)), SeriesAt(slices.MaxFunc(all, bySeries)))
}

// eachPlace calls use at least once for each series that has samples, with the time of its run's last sample. It reads
// no samples.
func (s Source) eachPlace(ctx context.Context, use func(_ Place, runEnd int64)) error {
	for _, t := range s.tables() {
		wanted := keyed(t.Runs)
		err := s.stream(ctx, t, "SELECT DISTINCT "+placeSQL+", gen, since"+t.from, func(chunk engine.DataChunk) error {
			gens, since := chunk.Int64s(1), chunk.Int64s(2)
			for row, place := range chunk.Int64s(0) {
				if r := wanted[runKey{gens[row], since[row], sumOf(t.File)}]; r != nil && !r.Hides(place) {
					use(place, r.To)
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
