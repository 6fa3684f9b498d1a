package rpc

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The numbers of values in the columns of Timelines.
const (
	sumsPerTimeCell   = 8
	countsPerTimeCell = 2
)

// encodeTimelines returns nil unless the groups have timelines.
func encodeTimelines(groups []aggregate.Group, detail aggregate.Detail) *workerpb.Timelines {
	if len(groups) == 0 || groups[0].Timeline == nil {
		return nil
	}
	cells := 0
	for i := range groups {
		cells += len(groups[i].Timeline.Cells)
	}
	m := &workerpb.Timelines{
		Starts: make([]int64, 0, cells), Sums: make([]float64, 0, sumsPerTimeCell*cells),
		Counts: make([]int64, 0, countsPerTimeCell*cells),
	}
	for i := range groups {
		t := groups[i].Timeline
		m.Cells = append(m.Cells, uint32(len(t.Cells)))
		m.Margins = append(m.Margins, uint32(len(t.Heads)+len(t.Tails)))
		m.Samples = append(m.Samples, t.Samples.From, t.Samples.To)
		m.Series = append(m.Series, t.Series)
		m.Held = append(m.Held, t.Held.High, t.Held.Low)
		for j := range t.Cells {
			c := &t.Cells[j]
			m.Starts = append(m.Starts, int64(c.Start))
			m.Sums = append(m.Sums, c.Area.High, c.Area.Low, c.Micros.High, c.Micros.Low, c.Deltas.High, c.Deltas.Low,
				c.Change.Value.High, c.Change.Value.Low)
			m.Counts = append(m.Counts, c.Change.Passing, c.Change.Series)
		}
		for _, h := range t.Heads {
			appendMargin(m, aggregate.Tail{At: h.At, Reach: h.Reach, Value: h.Value})
		}
		for _, tail := range t.Tails {
			appendMargin(m, tail)
		}
	}
	if detail&aggregate.DetailNeighbours == 0 {
		m.MarginGraces = nil
	}
	return m
}

// appendMargin appends a tail, or a head in the form of one that reaches backward.
func appendMargin(m *workerpb.Timelines, margin aggregate.Tail) {
	m.MarginTimes = append(m.MarginTimes, int64(margin.At), int64(margin.Reach-margin.At))
	m.MarginValues = append(m.MarginValues, margin.Value)
	m.MarginGraces = append(m.MarginGraces, int64(margin.Grace))
}

// decodeTimelines gives each group its timeline, if q has timelines.
func decodeTimelines(m *workerpb.Timelines, q aggregate.Query, groups []aggregate.Group) error {
	if !q.HasTimeline() || len(groups) == 0 {
		return nil
	}
	graces := 0
	if q.HasNeighbours() {
		graces = len(m.GetMarginValues())
	}
	if !hasColumnsFor(m, len(groups)) || len(m.GetMarginGraces()) != graces {
		return fmt.Errorf("decode table: timelines: %w", errMessage)
	}
	if err := q.ReserveTimelines(len(groups), len(m.GetStarts()), len(m.GetMarginValues())); err != nil {
		return err
	}
	cells, margins := decodeTimeCells(m), decodeMargins(m)
	timelines := make([]aggregate.Timeline, len(groups))
	for i := range groups {
		t := &timelines[i]
		n, k := m.GetCells()[i], m.GetMargins()[i]
		t.Cells, cells = cells[:n:n], cells[n:]
		t.Heads, t.Tails = splitMargins(margins[:k:k])
		margins = margins[k:]
		t.Samples = metric.Interval{From: m.GetSamples()[2*i], To: m.GetSamples()[2*i+1]}
		t.Series = m.GetSeries()[i]
		t.Held = aggregate.Compensated{High: m.GetHeld()[2*i], Low: m.GetHeld()[2*i+1]}
		if err := q.RestoreTimeline(t); err != nil {
			return fmt.Errorf("decode table: timeline %d: %w", i, errMessage)
		}
		groups[i].Timeline = t
	}
	return nil
}

// hasColumnsFor reports whether all columns have the right lengths for a number of groups.
func hasColumnsFor(m *workerpb.Timelines, groups int) bool {
	total := func(counts []uint32) (n int) {
		for _, count := range counts {
			n += int(count)
		}
		return n
	}
	cells, margins := total(m.GetCells()), total(m.GetMargins())
	return len(m.GetCells()) == groups && len(m.GetMargins()) == groups && len(m.GetSeries()) == groups &&
		len(m.GetSamples()) == 2*groups && len(m.GetHeld()) == 2*groups &&
		len(m.GetStarts()) == cells && len(m.GetSums()) == sumsPerTimeCell*cells &&
		len(m.GetCounts()) == countsPerTimeCell*cells &&
		len(m.GetMarginValues()) == margins && len(m.GetMarginTimes()) == 2*margins
}

func decodeTimeCells(m *workerpb.Timelines) []aggregate.TimeCell {
	cells := make([]aggregate.TimeCell, len(m.GetStarts()))
	for i := range cells {
		sums, counts := m.GetSums()[sumsPerTimeCell*i:], m.GetCounts()[countsPerTimeCell*i:]
		sum := func(k int) aggregate.Compensated { return aggregate.Compensated{High: sums[2*k], Low: sums[2*k+1]} }
		cells[i] = aggregate.TimeCell{
			Start: metric.Timestamp(m.GetStarts()[i]), Area: sum(0), Micros: sum(1), Deltas: sum(2),
			Change: aggregate.Level{Value: sum(3), Passing: counts[0], Series: counts[1]},
		}
	}
	return cells
}

func decodeMargins(m *workerpb.Timelines) []aggregate.Tail {
	margins := make([]aggregate.Tail, len(m.GetMarginValues()))
	for i := range margins {
		at, distance := m.GetMarginTimes()[2*i], m.GetMarginTimes()[2*i+1]
		margins[i] = aggregate.Tail{
			At: metric.Timestamp(at), Reach: metric.Timestamp(at + distance), Value: m.GetMarginValues()[i],
		}
	}
	for i, grace := range m.GetMarginGraces() {
		margins[i].Grace = metric.Timestamp(grace)
	}
	return margins
}

// splitMargins returns the tails in the memory of margins.
func splitMargins(margins []aggregate.Tail) (heads []aggregate.Head, tails []aggregate.Tail) {
	tails = margins[:0]
	for _, m := range margins {
		if m.Reach < m.At {
			heads = append(heads, aggregate.Head{At: m.At, Reach: m.Reach, Value: m.Value})
		} else {
			tails = append(tails, m)
		}
	}
	return heads, tails
}

func encodeHolding(h *aggregate.Holding) *workerpb.Holding {
	if h == nil {
		return nil
	}
	return &workerpb.Holding{
		Begin: int64(h.Begin), HasValue: h.HasValue, LastTime: int64(h.Last.At), LastValue: h.Last.Value,
		Stale: int64(h.Stale), Continues: h.Continues,
	}
}

func decodeHolding(m *workerpb.Holding) *aggregate.Holding {
	if m == nil {
		return nil
	}
	return &aggregate.Holding{
		Begin: metric.Timestamp(m.GetBegin()), HasValue: m.GetHasValue(),
		Last:  aggregate.Point{At: metric.Timestamp(m.GetLastTime()), Value: m.GetLastValue()},
		Stale: metric.Timestamp(m.GetStale()), Continues: m.GetContinues(),
	}
}
