package parquet

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// deletedEvent is a tombstone with an ID, for a series that it matches.
type deletedEvent struct {
	id     metric.EventID
	within metric.Interval
}

type deletedEvents []deletedEvent

// in returns those that reach into a span. Its rollups may include them.
func (d deletedEvents) in(s metric.Interval) (some deletedEvents) {
	for _, e := range d {
		if e.within.Overlaps(s) {
			some = append(some, e)
		}
	}
	return some
}

// eventFilter omits the deleted events of targets. It holds an ID back until its number arrives, which may be in the
// next batch.
type eventFilter struct {
	next    func(t *target, times []int64, values []float64) error
	ids     metric.EventIDReader
	omitted bool // any event
}

func (f *eventFilter) use(t *target, times []int64, values []float64) error {
	if len(t.deleted) == 0 {
		return f.next(t, times, values)
	}
	var kept chunk.Samples
	for i, at := range times {
		id, isSample := f.ids.Read(values[i])
		hides := func(e deletedEvent) bool { return e.within.Contains(at) && e.id == id }
		switch {
		case !isSample:
		case slices.ContainsFunc(t.deleted, hides):
			f.omitted = true
		default:
			kept.Times, kept.Values = metric.AppendEvent(kept.Times, kept.Values, at, id, values[i])
		}
	}
	if len(kept.Times) == 0 {
		return nil
	}
	return f.next(t, kept.Times, kept.Values)
}

// hasDeletedEvents reports whether the spans of the targets have any.
func (r *reader) hasDeletedEvents(ctx context.Context, p *part, targets []target) (bool, error) {
	targets = slices.DeleteFunc(slices.Clone(targets), func(t target) bool { return len(t.deleted) == 0 })
	filter := eventFilter{next: func(*target, []int64, []float64) error { return nil }}
	err := r.samplesInSpans(ctx, p, targets, filter.use)
	return filter.omitted, err
}
