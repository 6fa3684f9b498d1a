package shardfile

import (
	"slices"
	"sort"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// replacer removes the rows of a file that newer samples replace. It records which of those samples are no-ops, because
// the file has exactly one sample with the same timestamp and an equal value.
type replacer struct {
	*eraser
	list      catalog.List
	stored    metric.Intervals // see spans
	batch     []replacing      // by series and time
	sorter    Sorter
	unchanged []bool // one per replacing sample, in the order they were added
}

// spans returns the time ranges of the file's samples, sorted and disjoint.
func (e *eraser) spans() metric.Intervals {
	var all []metric.Interval
	for _, r := range e.runsIn(Always) {
		all = append(all, r.times())
	}
	return metric.Coalesce(all, 0)
}

// replacing is a sample that replaces others.
type replacing struct {
	series  Place
	point   memtable.Point
	effect  memtable.Effect
	ordinal int
}

// A batch is looked up at the end of a series once it has replacingMin samples, since every lookup rewrites the series,
// and otherwise at replacingMax.
const replacingMin, replacingMax = 1 << 16, 1 << 20

// series adds the replacing samples of the next series; its parameters are those of memtable.EachResolved.
func (r *replacer) series(id catalog.SeriesID, points []memtable.Point, effects []memtable.Effect) error {
	metric := r.list.MetricOf(id)
	for i, effect := range effects {
		if effect == memtable.Adds {
			continue
		}
		ordinal := len(r.unchanged)
		r.unchanged = append(r.unchanged, false)
		if !r.stored.Contains(points[i].At) {
			continue
		}
		r.batch = append(r.batch,
			replacing{series: PlaceOf(metric, id), point: points[i], effect: effect, ordinal: ordinal})
		if len(r.batch) == replacingMax {
			if err := r.flush(); err != nil {
				return err
			}
		}
	}
	if len(r.batch) < replacingMin {
		return nil
	}
	return r.flush()
}

// flush looks the batch up and removes the replaced samples.
func (r *replacer) flush() error {
	if len(r.batch) == 0 {
		return nil
	}
	ids, times := make([]int64, len(r.batch)), make([]metric.Interval, len(r.batch))
	for i, b := range r.batch {
		ids[i], times[i] = int64(SeriesAt(b.series)), metric.Instant(b.point.At)
	}
	replaced := metric.Coalesce(times, 0)
	metrics := make([]catalog.MetricID, len(r.batch))
	for i, b := range r.batch {
		metrics[i] = MetricAt(b.series)
	}
	metrics = slices.Compact(metrics)
	runs := slices.DeleteFunc(r.runsIn(Always), func(x Run) bool {
		return !replaced.Overlaps(x.times()) || !x.MayHave(metrics)
	})
	err := r.removeFrom(r.source(runs,
		"metric_id >= $1 AND metric_id <= $2 AND series_id IN (SELECT unnest($3::BIGINT[]))",
		metricAt(r.batch[0].series), metricAt(r.batch[len(r.batch)-1].series), slices.Compact(ids)), r.replaced,
		replacingSamples)
	r.batch = r.batch[:0]
	return err
}

// replaced returns the times at which the batch replaces samples in a series' chunks, and records the replacements that
// change nothing.
func (r *replacer) replaced(chunks []Chunk) (removed choice, err error) {
	from := func(series Place) int {
		return sort.Search(len(r.batch), func(i int) bool { return r.batch[i].series >= series })
	}
	batch := r.batch[from(chunks[0].Of):from(chunks[0].Of+1)]
	var found []replacing
	err = r.sorter.Each(chunks, func(s chunk.Samples) error {
		for i, at := range s.Times {
			for len(batch) > 0 && batch[0].point.At < at {
				batch = batch[1:]
			}
			if len(batch) == 0 || batch[0].point.At > at {
				continue
			}
			b := batch[0]
			first := len(found) == 0 || found[len(found)-1].ordinal != b.ordinal
			r.unchanged[b.ordinal] = first && b.point.Equal(memtable.Point{At: at, Value: s.Values[i]})
			if first {
				found = append(found, b)
			}
		}
		return nil
	})
	for _, b := range found {
		if r.unchanged[b.ordinal] {
			continue
		}
		instant := metric.Instant(b.point.At)
		removed.spans = append(removed.spans, instant)
		if b.effect == memtable.Replaces {
			removed.sparing = append(removed.sparing, instant)
		}
	}
	return removed, err
}
