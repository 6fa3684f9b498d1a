package aggregate

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// SamplesMax bounds the raw samples that one node reads for a query with details. Samples in rollups do not count.
const SamplesMax = 500_000_000

// ErrTooManySamples is returned for a query that exceeds SamplesMax.
var ErrTooManySamples = fault.Newf(fault.Unprocessable, "too_many_samples",
	"the query has to read more than %d raw samples; narrow the range or filter by tags", SamplesMax)

// Fold adds the samples of one series to a Builder. Storage uses it for the samples that it reads, whatever the query's
// aggregations. A builder has one fold at a time: a fold ends when the next one starts or Table is called, and must not
// be used afterwards. It is not safe for concurrent use: use one builder per goroutine and merge their tables.
type Fold struct {
	group  GroupHandle
	series metric.Series
	where  Where
	detail Detail
	active bool

	cell       *Partial
	start, end metric.Timestamp // of cell's window
	inside     bool             // a sample was added since the fold entered cell, with an ordered detail
	one        [1]float64       // scratch of addDetail
	numbers    int              // kept by cell's details when the fold entered it

	// With an ordered detail, of the samples that passed the condition, the lead included:
	firstAt, lastAt metric.Timestamp
	firstValue      float64
	value           float64     // the last
	led             bool        // the first is a lead
	some            bool        // at least one passed
	grown           Compensated // the series' counter increase before cell
	// For the current cell: the value before the first step, and the sum of the values before counter resets.
	base   float64
	resets Compensated
	// The samples of a delta series are its steps. deltas is their sum in the current cell.
	isDelta bool
	deltas  Compensated

	hasRates, hasHolds bool
	rate               rateFold
	hold               holdFold // used instead of all the state above
}

// Fold returns a fold of series, which the query selects. It returns ErrTooManyCells over the
// limit, or the error of the previous fold.
func (b *Builder) Fold(series metric.Series) (*Fold, error) {
	f, err := b.beginFold(series.Tags())
	if err != nil {
		return nil, err
	}
	f.series = series
	return f, nil
}

// FoldTags is Fold for queries that need only the tags of a series (see Query.NeedsSeries), so that storage does not
// have to build one. It retains the strings of tags.
func (b *Builder) FoldTags(tags metric.Tags) (*Fold, error) {
	if b.query.NeedsSeries() {
		panic("aggregate: FoldTags called for a query that needs the series")
	}
	return b.beginFold(tags)
}

func (b *Builder) beginFold(tags metric.Tags) (*Fold, error) {
	b.fold.finish()
	if b.err != nil {
		return nil, b.err
	}
	group := b.lastGroup
	if group.g == nil || len(b.query.groupBy) > 0 {
		var err error
		if group, err = b.GroupOf(tags); err != nil {
			return nil, err
		}
		b.lastGroup = group
	}
	b.fold = Fold{group: group, where: b.query.where, detail: b.query.detail &^ modifiers, active: true}
	b.fold.isDelta = b.query.HasSteps() && tags.IsDelta()
	switch {
	case b.query.HasHolds():
		b.fold.hasHolds, b.fold.hold = true, holdFold{timeline: group.timeline(), holding: noHolding}
	case b.query.HasTimeline():
		b.fold.hasRates, b.fold.rate.timeline = true, group.timeline()
	}
	if b.fold.hasHolds && b.fold.isDelta && group.g != b.unlisted {
		return nil, ErrDeltaNotHeld
	}
	return &b.fold, nil
}

// Lead starts the fold with the series' newest sample before the range for which Query.IsLead holds; see
// Query.NeedsLead. It must be called first.
func (f *Fold) Lead(at metric.Timestamp, value float64) {
	f.hold.holding = holdingOf(Point{At: at, Value: value})
	f.some, f.firstAt, f.lastAt, f.value = true, at, at, value
	f.led = true
}

// Continue records that the series has a finite sample after the range; see Query.Later.
func (f *Fold) Continue() { f.hold.holding.Continues = true }

// Surround starts the fold of a query that HasNeighbours. It must be called first.
func (f *Fold) Surround(n *Neighbours) {
	f.rate.Neighbours = *n
	if n.IsLed {
		f.Lead(n.lead.At, n.lead.Value)
	}
}

// Add adds a sample inside the query's range, if it is finite and passes the query's condition on values. If
// Query.Ordered is true, the samples of a series must be added ascending by time, and in log order at the same time, in
// one fold. It returns ErrTooManySamples, ErrTooManyCells, ErrTooManyWindows or ErrTooManyHeld over a limit.
func (f *Fold) Add(at metric.Timestamp, value float64) error {
	if f.hasHolds {
		return f.AddAll([]int64{int64(at)}, []float64{value})
	}
	b := f.group.b
	if err := b.count(1); err != nil {
		return err
	}
	if !isFinite(value) || f.where.op != 0 && !f.where.Passes(value) {
		if f.hasRates {
			f.rate.addMarker(&b.query, Point{At: at, Value: value})
		}
		if !isFinite(value) {
			return nil
		}
		return f.addFailing(at, 1)
	}
	if f.cell == nil || at < f.start || at >= f.end {
		if err := f.move(at); err != nil {
			return err
		}
	}
	f.cell.Add(value)
	if f.detail != 0 {
		f.addDetail(at, value)
	}
	return nil
}

// runMax bounds the samples that AddAll processes in one step.
const runMax = 512

// AddAll is Add for many samples, given as columns of equal length, which it does not modify. It is much faster than
// Add if adjacent samples are in the same window.
func (f *Fold) AddAll(times []int64, values []float64) error {
	if f.detail&ordered != 0 && (f.where.op != 0 || !allFinite(values)) {
		for i, at := range times {
			if err := f.Add(metric.Timestamp(at), values[i]); err != nil {
				return err
			}
		}
		return nil
	}
	b := f.group.b
	if err := b.count(int64(len(times))); err != nil {
		return err
	}
	if f.hasHolds {
		return f.hold.addAll(times, values)
	}
	if f.hasRates && len(times) > 0 {
		before := Point{At: f.lastAt, Value: f.value}
		if !f.some {
			before.At = metric.Timestamp(times[0])
		}
		f.rate.steps.addAll(before, times, values)
	}
	for len(times) > 0 {
		start, end := f.start, f.end
		if at := metric.Timestamp(times[0]); f.cell == nil || at < start || at >= end {
			start, end = b.query.window.Bounds(at)
		}
		n := run(times[:min(len(times), runMax)], int64(start), int64(end))
		passed, err := f.filter(metric.Timestamp(times[0]), values[:n])
		if err != nil {
			return err
		}
		if len(passed) > 0 {
			if f.cell == nil || start != f.start {
				if err := f.move(metric.Timestamp(times[0])); err != nil {
					return err
				}
			}
			if f.detail&ordered != 0 {
				f.follow(times[:n], passed)
			}
			f.addPassed(passed)
		}
		times, values = times[n:], values[n:]
	}
	return nil
}

// follow updates the ordered details with the next samples of the series in the cell.
func (f *Fold) follow(times []int64, values []float64) {
	f.enterCell(metric.Timestamp(times[0]), values[0])
	if f.isDelta {
		for _, v := range values {
			f.deltas.add(v, 0)
		}
	} else if f.detail&DetailSteps != 0 {
		before := f.value
		for _, v := range values {
			if v < before {
				f.resets.add(before, 0)
			}
			before = v
		}
	}
	f.lastAt, f.value = metric.Timestamp(times[len(times)-1]), values[len(values)-1]
}

// run returns the number of leading times in [start, end).
func run(times []int64, start, end int64) int {
	for i, at := range times {
		if at < start || at >= end {
			return i
		}
	}
	return len(times)
}

// filter returns those of at most runMax values in the window of at that pass the condition, and counts the others.
// The result is valid until the next call.
func (f *Fold) filter(at metric.Timestamp, values []float64) (passed []float64, _ error) {
	if f.where.op == 0 {
		return values, nil
	}
	passed = f.where.filter(f.group.b.scratch(), values)
	return passed, f.countFailing(at, values, passed)
}

// addPassed adds the result of filter to the cell, except to ordered details.
func (f *Fold) addPassed(values []float64) {
	before := f.cell.Count()
	if f.detail == DetailNarrow {
		f.cell.addUnsummed(values)
	} else {
		f.cell.AddAll(values)
	}
	if f.detail&^ordered == 0 {
		return
	}
	if f.cell.Count()-before < uint64(len(values)) { // Partials ignore non-finite values; details must not see them.
		finite := f.group.b.scratch()[:0] // may alias values; writes never overtake reads
		for _, v := range values {
			if isFinite(v) {
				finite = append(finite, v)
			}
		}
		values = finite
	}
	f.cell.more.addAll(values)
}

// scratch returns a buffer for runMax values.
func (b *Builder) scratch() []float64 {
	if b.passed == nil {
		b.passed = make([]float64, runMax)
	}
	return b.passed
}

// move enters the cell of the window that contains at.
func (f *Fold) move(at metric.Timestamp) error { return f.moveTo(f.group.b.query.window.Bounds(at)) }

// moveTo enters the cell of a window, whose end is exclusive.
func (f *Fold) moveTo(start, end metric.Timestamp) error {
	if err := f.leave(); err != nil {
		return err
	}
	b := f.group.b
	f.start, f.end = start, end
	if b.query.window.IsZero() {
		start = 0
	}
	cell, err := f.group.Cell(start)
	if err != nil {
		return err
	}
	f.inside = false
	f.cell = cell
	if f.detail == 0 {
		return nil
	}
	if cell.more == nil {
		if cell.count > 0 {
			f.cell = nil
			return ErrNoDetail
		}
		cell.more = b.slabs.extras.extra(f.detail, b.query.narrowing.spans(f.group.g.key, start))
	}
	f.numbers = cell.more.held()
	return nil
}

// leave completes the details of the current cell.
func (f *Fold) leave() error {
	if f.cell == nil || f.detail == 0 {
		return nil
	}
	x := f.cell.more
	if f.detail&DetailEnds != 0 {
		if last := (End{At: f.lastAt, Value: f.value, Series: f.series.Key()}); !before(last, x.Ends.Last) {
			x.Ends.Last = last
		}
	}
	if f.hasRates && f.isDelta {
		f.rate.addDeltas(f.start, f.deltas)
	} else if f.hasRates {
		f.rate.addWithin(f.start, f.base, f.value, f.resets)
	}
	if f.isDelta {
		x.Steps.merge(Steps{Increase: f.deltas, Delta: f.deltas})
		f.grown.Add(f.deltas)
		f.deltas = Compensated{}
	} else if f.detail&DetailSteps != 0 {
		x.Steps.step(f.base, f.value, f.resets, &f.grown)
		f.resets = Compensated{}
	}
	return f.group.b.keep(x.held() - f.numbers)
}

// addDetail adds a sample to the details of the cell.
func (f *Fold) addDetail(at metric.Timestamp, value float64) {
	if f.detail&ordered != 0 {
		f.enterCell(at, value)
		if f.hasRates {
			f.rate.steps.add(stepBetween(Point{At: f.lastAt, Value: f.value}, Point{At: at, Value: value}))
		}
		if f.isDelta {
			f.deltas.add(value, 0)
		} else if value < f.value {
			f.resets.add(f.value, 0)
		}
		f.lastAt, f.value = at, value
	}
	if f.detail&^ordered != 0 {
		f.one[0] = value
		f.cell.more.addAll(f.one[:])
	}
}

// enterCell updates the details if the sample is the series' first one in the cell.
func (f *Fold) enterCell(at metric.Timestamp, value float64) {
	if f.inside {
		return
	}
	f.inside = true
	if !f.some { // no step leads to it
		f.some, f.firstAt, f.firstValue = true, at, value
		f.lastAt, f.value = at, value
		if f.isDelta { // it happened before firstAt, so it is no part of the slope
			f.grown.add(-value, 0)
		}
	} else if f.hasRates && !f.isDelta {
		f.rate.addStep(Point{At: f.lastAt, Value: f.value}, Point{At: at, Value: value})
	}
	f.base, f.rate.opening = f.value, value
	if f.detail&DetailEnds == 0 {
		return
	}
	x, first := f.cell.more, End{At: at, Value: value, Series: f.series.Key()}
	switch {
	case x.Ends == nil:
		x.Ends = f.group.b.slabs.extras.ends.one()
		*x.Ends = Ends{First: first, Last: first}
	case before(first, x.Ends.First):
		x.Ends.First = first
	}
}

// held returns the number of values and counters in x that count towards HeldMax.
func (x *extra) held() (n int) {
	for i := range x.Spans {
		n += len(x.Spans[i].Bins)*binNumbers + len(x.Spans[i].Values)
	}
	return n
}

// finish completes the fold, unless it has ended or is paused.
func (f *Fold) finish() {
	b := f.group.b
	if !f.active {
		return
	}
	f.active = false
	b.fail(f.leave())
	needsJoin := b.query.NeedsEdges() && !f.led
	switch {
	case f.group.g == b.unlisted:
	case f.hasHolds && !needsJoin:
		f.hold.end()
	case f.hasHolds && f.hold.holding != noHolding:
		b.addEdge(Edge{Series: f.series, Holding: new(f.hold.holding)})
	case f.detail&ordered != 0 && f.cell != nil:
		if e := f.edge(); needsJoin {
			b.addEdge(e)
		} else if f.detail&DetailSteps != 0 {
			f.endSteps(&e)
		}
	case b.query.HasNeighbours() && !f.isDelta: // without a sample in the range
		e := f.edge()
		e.First = f.rate.oldest
		if hasStep := f.led && (e.Continues || e.Steps.Last.Micros > 0); b.query.NeedsEdges() && !hasStep {
			b.addEdge(e)
		} else {
			f.rate.end(&e)
		}
	}
}

// edge returns what the fold knows of its series, with an ordered detail.
func (f *Fold) edge() Edge {
	return Edge{
		Series: f.series, First: Point{f.firstAt, f.firstValue}, Last: Point{f.lastAt, f.value}, IsEmpty: !f.some,
		Increase: f.grown, Steps: f.rate.steps, Sequel: f.rate.Sequel,
	}
}

// endSteps adds what depends on the whole series.
func (f *Fold) endSteps(e *Edge) {
	f.cell.more.Steps.Slope.add(e.slope(), 0)
	if f.hasRates && f.isDelta {
		f.rate.endDeltas(e)
	} else if f.hasRates {
		f.rate.end(e)
	}
}

// addEdge leaves the rest of a series to a Joiner.
func (b *Builder) addEdge(e Edge) {
	b.edges = append(b.edges, e)
	b.fail(b.charge(e.bytes()))
}
