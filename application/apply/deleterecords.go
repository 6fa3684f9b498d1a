package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// deleteRecords deletes the records whose time is in the range of d. Storage deletes values by their own times, which
// is the same except at the edges of the range.
func (m *machine) deleteRecords(ctx context.Context, d outbound.Deletion) (existed bool, err error) {
	from, to := d.Range.From(), d.Range.To()
	head := edge{deletion: d, Interval: metric.Between(from, min(to, (from-1).MillisecondEnd()))}
	tail := edge{deletion: d, Interval: metric.Between(to+1, to.MillisecondEnd())}
	if err := cmp.Or(m.plan(ctx, &head), m.plan(ctx, &tail)); err != nil {
		return false, fmt.Errorf("read the ends of the range: %w", err)
	}
	if head.cutsRecords {
		from = head.Last() + 1
	}
	if existed, err = m.deleteSpan(ctx, d, metric.Between(from, to)); err != nil {
		return false, err
	}
	return existed || head.cutsRecords, cmp.Or(m.trim(ctx, &head), m.trim(ctx, &tail))
}

func (m *machine) deleteSpan(ctx context.Context, d outbound.Deletion, s metric.Interval) (existed bool, err error) {
	if s.IsEmpty() {
		return false, nil
	}
	if d.Range, err = calendar.TimeRangeOf(s); err != nil {
		return false, err
	}
	return m.writer.Delete(ctx, m.id, d)
}

// edge is the rest of a millisecond in which a deletion begins or ends.
type edge struct {
	metric.Interval
	deletion    outbound.Deletion
	cutsRecords bool                         // a value is on another side of the range's end than its record
	deleted     map[metric.Interval][]string // the keys of the series that lose all values in a span
	kept        outbound.Columns             // the values that stay at the very time of one that does not
}

// plan reads an edge, and notes what each series loses in it.
func (m *machine) plan(ctx context.Context, e *edge) error {
	if e.IsEmpty() {
		return nil
	}
	e.deleted = map[metric.Interval][]string{}
	var deferred []rawdata.Slot
	for _, name := range e.deletion.Metrics() {
		times, errRange := calendar.TimeRangeOf(e.Interval)
		q, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Matchers: e.deletion.Matchers, Range: times})
		if err = cmp.Or(errRange, err); err != nil {
			return err
		}
		result, err := m.read(ctx, q.Deferring(rawdata.SlotReadSamplesMax))
		if err != nil {
			return err
		}
		for _, found := range result[0] {
			if s := rawdata.SlotOf(found.Series, e.First().MillisecondStart()); found.IsDeferred() {
				deferred = append(deferred, s)
			} else {
				e.add(s, found.Columns)
			}
		}
	}
	return rawdata.SlotReader{Read: m.slotRead(ctx), Visit: e.add}.ReadAll(deferred)
}

// add plans one series. Its spans are as wide as the values that stay allow, so that most series share one.
func (e *edge) add(s rawdata.Slot, columns []rawdata.Column) {
	_, rest := (&rawdata.Series{Columns: columns}).Run().Cut(e.First())
	rest, _ = rest.Cut(e.Last() + 1)
	free, occupied := e.Interval, false
	for len(rest.Times) > 0 {
		var tied rawdata.Run
		at := metric.Timestamp(rest.Times[0])
		tied, rest = rest.Cut(at + 1)
		if !e.keep(s.Key, at, tied.Values) {
			occupied = true
			continue
		}
		if before := metric.Between(free.First(), at-1); occupied {
			e.deleted[before] = append(e.deleted[before], s.Key)
		}
		free.From, occupied = int64(at)+1, false
	}
	if occupied {
		e.deleted[free] = append(e.deleted[free], s.Key)
	}
}

// keep reports whether any of a series' values at one time stays. It changes values.
func (e *edge) keep(key string, at metric.Timestamp, values []float64) bool {
	staying := slices.DeleteFunc(values, func(value float64) bool {
		deleted := e.deletion.Range.Contains(metric.Timestamp(rawdata.RecordTime(int64(at), value)))
		e.cutsRecords = e.cutsRecords || deleted != e.deletion.Range.Contains(at)
		return deleted
	})
	if len(staying) == len(values) {
		return true
	}
	for _, value := range staying {
		if n := len(e.kept.Keys); n == 0 || e.kept.Keys[n-1] != key {
			e.kept.Keys = append(e.kept.Keys, key)
		}
		put(&e.kept, uint32(len(e.kept.Keys)-1), int64(at), value)
	}
	return len(staying) > 0
}

// trim applies the plan of an edge. No step hides a value that stays from a concurrent read.
func (m *machine) trim(ctx context.Context, e *edge) error {
	if !e.cutsRecords {
		return nil
	}
	for _, s := range slices.SortedFunc(maps.Keys(e.deleted), metric.Interval.Compare) {
		d := outbound.Deletion{Metric: e.deletion.Metric, Others: e.deletion.Others, Keys: e.deleted[s]}
		if _, err := m.deleteSpan(ctx, d, s); err != nil {
			return err
		}
	}
	if len(e.kept.Values) == 0 {
		return nil
	}
	// These values are stored already, so neither a closed day nor a limit may reject them.
	e.kept.Rule = write.Rewrite
	e.kept.FromArchive = true
	e.kept.Limits.Shard = math.MaxInt32
	return m.writer.Append(ctx, m.id, e.kept)
}
