package aggregate

import (
	"cmp"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Point is a sample of a known series.
type Point struct {
	At    metric.Timestamp
	Value float64
}

// Edge is what a Joiner needs to know of a series in one table. The table's Steps.Slope omits that series, and its
// timelines omit the time outside the series' samples.
type Edge struct {
	Series      metric.Series
	First, Last Point
	Increase    Compensated // from First to Last
	Steps       OuterSteps  // with DetailRates
	Holding     *Holding    // with DetailHolds, instead of the numbers above

	// With DetailNeighbours. First and Last may then lie before the range, and mean nothing if IsEmpty.
	Sequel
	IsEmpty bool
}

func (e *Edge) bytes() int64 { return edgeBytes + int64(len(e.Series.Key())) }

// ReserveEdges reserves the memory for edges that were computed elsewhere.
func (q Query) ReserveEdges(edges []Edge) error {
	bytes := int64(0)
	for i := range edges {
		bytes += edges[i].bytes()
	}
	return q.reserve(bytes)
}

// HasSteps reports whether partials depend on which samples of a series are adjacent.
func (q Query) HasSteps() bool { return q.detail&(DetailSteps|DetailHolds) != 0 }

// NeedsEdges reports whether q's table is passed to a Joiner, which may know more of each series.
func (q Query) NeedsEdges() bool { return q.detail&DetailEdges != 0 }

// WithEdges returns q for a table that is passed to Joiner.Add.
func (q Query) WithEdges() Query {
	if q.HasSteps() {
		q.detail |= DetailEdges
	}
	return q
}

// WithoutLead returns q without the step that leads into its range.
func (q Query) WithoutLead() Query {
	q.detail &^= DetailLead
	return q
}

// Joiner merges tables of consecutive times, which unlike those of shards have the same series. It adds the steps from
// one table to the next. It is not safe for concurrent use.
type Joiner struct {
	builder *Builder
	series  map[string]*joined // by key
	order   []*joined          // in order of appearance, so that sums are reproducible

	searched metric.Timestamp // how far after the range nextQuery has got
}

// joined is a series in all tables so far.
type joined struct {
	Edge
	lead Point
	led  bool
	// hasSequel says that a table has had both a sample and the Sequel, so that no nextQuery is needed.
	hasSequel bool
	// endsEmpty says that the last table with the series has had no sample of it. An earlier one may have.
	endsEmpty bool
}

// NewJoiner returns an empty joiner for the table of q.
func NewJoiner(q Query) *Joiner {
	return &Joiner{builder: NewBuilder(q), series: map[string]*joined{}, searched: q.span.To()}
}

// Add merges a table of Query.WithEdges. If the query HasSteps, its samples must follow those of the table before,
// with no others in between, and only the first table may have had leads. It returns the errors of Builder.Merge.
func (j *Joiner) Add(t Table) error {
	edges := t.Edges
	t.Edges = nil
	if err := j.builder.Merge(t); err != nil {
		return err
	}
	for _, e := range edges {
		if err := j.extend(e); err != nil {
			return err
		}
	}
	return nil
}

// seriesOf returns a series that the joiner has, and adds one that it lacks, with the given edge.
func (j *Joiner) seriesOf(e Edge) (s *joined, isNew bool) {
	if s = j.series[e.Series.Key()]; s != nil {
		return s, false
	}
	s = &joined{Edge: e}
	j.series[e.Series.Key()], j.order = s, append(j.order, s)
	j.builder.fail(j.builder.charge(e.bytes()))
	return s, true
}

func (j *Joiner) extend(e Edge) error {
	s, isNew := j.seriesOf(e)
	s.hasSequel = s.hasSequel || (e.Continues && !e.IsEmpty)
	s.endsEmpty = e.IsEmpty
	if isNew {
		return j.builder.err
	}
	group, err := j.builder.GroupOf(s.Series.Tags())
	switch {
	case err != nil || group.g == j.builder.unlisted:
		return err
	case j.builder.query.HasHolds():
		f := holdFold{timeline: group.timeline(), holding: *s.Holding}
		f.join(*e.Holding)
		*s.Holding = f.holding
		return j.builder.err
	}
	s.merge(e.Sequel)
	if e.IsEmpty {
		return nil
	}
	if s.IsEmpty {
		e.Sequel = s.Sequel
		s.Edge = e
		return nil
	}
	err = j.step(group, s, s.Last, e.First)
	s.Steps.add(stepBetween(s.Last, e.First))
	s.Steps.join(e.Steps)
	s.Last = e.Last
	s.Increase.Add(e.Increase)
	return err
}

// step adds the step between two adjacent samples of a series.
func (j *Joiner) step(group GroupHandle, s *joined, from, to Point) error {
	if s.Series.Tags().IsDelta() { // the step is the sample itself, which its cell already has
		s.Increase.add(to.Value, 0)
		return nil
	}
	steps, err := stepsAt(group, to.At)
	if err != nil {
		return err
	}
	if j.builder.query.HasTimeline() {
		rate := rateFold{timeline: group.timeline()}
		rate.addStep(from, to)
	}
	var reset Compensated
	if to.Value < from.Value {
		reset.High = from.Value
	}
	steps.step(from.Value, to.Value, reset, &s.Increase)
	return nil
}

// stepsAt returns the steps of the cell that has a sample of a series.
func stepsAt(group GroupHandle, at metric.Timestamp) (*Steps, error) {
	cell, err := group.Cell(group.b.query.window.Start(at))
	if err != nil {
		return nil, err
	}
	if cell.more == nil || cell.more.Steps == nil {
		return nil, ErrNoDetail
	}
	return cell.more.Steps, nil
}

// Table returns the finished table. The joiner must not be used afterwards.
func (j *Joiner) Table() (Table, error) {
	for _, s := range j.order {
		group, err := j.builder.GroupOf(s.Series.Tags())
		switch {
		case err != nil || group.g == j.builder.unlisted:
		case j.builder.query.HasHolds():
			s.endHolding(group)
		default:
			err = j.endSteps(group, s)
		}
		if err = cmp.Or(err, j.builder.err); err != nil {
			return Table{}, err
		}
	}
	return j.builder.Table(), nil
}

// isSampled reports whether the tables have a sample of a series with steps in the range.
func (j *Joiner) isSampled(s *joined) bool {
	return !s.IsEmpty && s.Last.At >= j.builder.query.span.From()
}

// withLead returns the edge of a series from its lead on, except for its Increase.
func (s *joined) withLead() Edge {
	e := s.Edge
	switch {
	case !s.led:
	case e.IsEmpty:
		e.First, e.Last, e.IsEmpty = s.lead, s.lead, false
	default:
		e.Steps.prepend(stepBetween(s.lead, e.First))
		e.First = s.lead
	}
	return e
}

func (j *Joiner) endSteps(group GroupHandle, s *joined) error {
	if s.led && j.isSampled(s) {
		if err := j.step(group, s, s.lead, s.First); err != nil {
			return err
		}
	}
	e := s.withLead()
	if j.isSampled(s) {
		last, err := stepsAt(group, s.Last.At)
		if err != nil {
			return err
		}
		last.Slope.add(e.slope(), 0)
	}
	if !j.builder.query.HasTimeline() {
		return nil
	}
	if rate := (rateFold{timeline: group.timeline()}); s.Series.Tags().IsDelta() {
		rate.endDeltas(&e)
	} else {
		rate.end(&e)
	}
	return nil
}

func (s *joined) endHolding(group GroupHandle) {
	f := holdFold{timeline: group.timeline(), holding: noHolding}
	if s.led {
		f.holding = holdingOf(s.lead)
	}
	f.join(*s.Holding)
	f.end()
}
