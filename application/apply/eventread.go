package apply

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// extendMax is the deadline for the reads that extend the filter in one command.
	extendMax = time.Second
	// missedAfterFailure is how many late events have to follow a failed extension before the next one.
	missedAfterFailure = 1 << 16
)

// filterFor returns the filter for the rows of a merge, or nil. Once many late events were not covered, it first extends
// the filter for each further one.
func (m *machine) filterFor(
	ctx context.Context, columns outbound.Columns, rows []merge.Row, series []merge.Extent,
) merge.Filter {
	f := &m.mu.events
	isLate := func(r merge.Row) bool {
		s := &series[r.Series]
		return !r.ID.IsZero() && !s.Series.IsZero() && r.At < s.Newest-lateMin
	}
	if !columns.Rule.Mode().UsesFilter() || (f.isEmpty() && !slices.ContainsFunc(rows, isLate)) {
		return nil
	}
	numbers := m.numbersOf(columns)
	x := extension{machine: m, series: map[uint32]metric.Series{}, from: uncovered}
	for _, r := range rows {
		if !isLate(r) {
			continue
		}
		f.late++
		if number := numbers[r.Series]; r.At < f.coveredSince(number) && f.canCover(number) {
			f.missed++
			x.want(number, series[r.Series], r.At)
		}
	}
	if f.missed >= lateEventsMin && len(x.series) > 0 {
		if err := x.run(ctx); err != nil { // No outcome depends on it, and the merge's own read reports what persists.
			f.missed = -missedAfterFailure
		}
	}
	return &rowFilter{filter: f, numbers: numbers}
}

// numbersOf returns the number of each series of columns, or 0 for one that is not active.
func (m *machine) numbersOf(columns outbound.Columns) []uint32 {
	numbers := make([]uint32, len(columns.Keys))
	m.writer.NumberSeries(m.id, columns.Keys, numbers)
	for i, number := range columns.Numbers {
		if number != 0 {
			numbers[i] = number
		}
	}
	return numbers
}

// extension extends the filter of some series back in time. The shard's writes wait for it, so it reads at most twice
// rawdata.SlotReadSamplesMax values, and leaves the rest to later commands.
type extension struct {
	machine *machine
	series  map[uint32]metric.Series // by number
	from    metric.Timestamp
}

// want adds a series that has a late event at a time. It goes back twice as far, since earlier events tend to follow.
func (x *extension) want(number uint32, s merge.Extent, at metric.Timestamp) {
	if len(x.series) < rawdata.SelectorsMax {
		x.series[number] = s.Series
	}
	x.from = min(x.from, max(metric.TimestampMin, at-(s.Newest-at)))
}

// run covers the series that fit into one read, and the newest part of another one.
func (x *extension) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, extendMax)
	defer cancel()
	deferred, err := x.read(ctx, rawdata.SlotReadSamplesMax)
	for err == nil && len(deferred) > 0 {
		number := slices.Min(slices.Collect(maps.Keys(deferred)))
		s := deferred[number]
		share := min(1, 0.75*rawdata.SlotReadSamplesMax/float64(s.Samples)) // with a margin for uneven density
		from := metric.Timestamp(s.Last - int64(share*float64(s.Last-s.First)))
		values := rawdata.SlotReadSamplesMax
		if from <= x.from { // They are few, or have one timestamp, which a merge reads whole too.
			values = 0
		}
		x.series = map[uint32]metric.Series{number: x.series[number]}
		x.from = max(x.from, from)
		deferred, err = x.read(ctx, values)
	}
	return err
}

// read covers the series that fit into so many values, and returns the others. With 0 it covers all.
func (x *extension) read(ctx context.Context, values int) (deferred map[uint32]rawdata.Summary, _ error) {
	m := x.machine
	q, err := x.query()
	if err != nil {
		return nil, err
	}
	result, err := m.reader.ReadSamples(ctx, []shard.ID{m.id}, q.Deferring(values))
	if err != nil {
		return nil, err
	}
	m.mu.read += result.Len() + seriesReadValues*len(x.series)
	byKey := map[string]rawdata.Series{}
	for _, found := range slices.Concat(result...) {
		byKey[found.Series.Key()] = found
	}
	deferred = map[uint32]rawdata.Summary{}
	for number, series := range x.series {
		if found := byKey[series.Key()]; found.IsDeferred() {
			deferred[number] = found.Deferred
		} else {
			m.mu.events.cover(number, x.from, found.Columns)
		}
	}
	return deferred, nil
}

// query selects what the filter lacks of the series.
func (x *extension) query() (rawdata.Query, error) {
	to := x.from
	keys := map[metric.Metric][]string{}
	for number, series := range x.series {
		to = max(to, x.machine.mu.events.coveredSince(number)-1)
		keys[series.Name()] = append(keys[series.Name()], series.Key())
	}
	span, err := calendar.NewTimeRange(&x.from, &to)
	if err != nil {
		return rawdata.Query{}, err
	}
	selectors := make([]rawdata.Selector, 0, len(keys))
	for name, some := range keys {
		selectors = append(selectors, rawdata.Selector{Metric: name, Range: span, Keys: some})
	}
	return rawdata.NewQuery(selectors...)
}
