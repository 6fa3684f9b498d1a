package aggregate

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Point is a sample of a known series.
type Point struct {
	At    metric.Timestamp
	Value float64
}

// Edge is what a Joiner needs to know of a series in one table. The table's Steps.Slope omits that series.
type Edge struct {
	Series      metric.Series
	First, Last Point
	Increase    Compensated // from First to Last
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
func (q Query) HasSteps() bool { return q.detail&DetailSteps != 0 }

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
}

// joined is a series in all tables so far.
type joined struct {
	Edge
	lead Point
	led  bool
}

// NewJoiner returns an empty joiner for the table of q.
func NewJoiner(q Query) *Joiner {
	return &Joiner{builder: NewBuilder(q), series: map[string]*joined{}}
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

func (j *Joiner) extend(e Edge) error {
	s := j.series[e.Series.Key()]
	if s == nil {
		s = &joined{Edge: e}
		j.series[e.Series.Key()], j.order = s, append(j.order, s)
		return j.builder.charge(e.bytes())
	}
	err := j.step(s, s.Last, e.First)
	s.Last = e.Last
	s.Increase.Add(e.Increase)
	return err
}

// step adds the step between two adjacent samples of a series.
func (j *Joiner) step(s *joined, from, to Point) error {
	if s.Series.Tags().IsDelta() { // the step is the sample itself, which its cell already has
		s.Increase.add(to.Value, 0)
		return nil
	}
	steps, err := j.stepsAt(s, to.At)
	if err != nil {
		return err
	}
	var reset Compensated
	if to.Value < from.Value {
		reset.High = from.Value
	}
	steps.step(from.Value, to.Value, reset, &s.Increase)
	return nil
}

// stepsAt returns the steps of the cell that has a sample of a series.
func (j *Joiner) stepsAt(s *joined, at metric.Timestamp) (*Steps, error) {
	group, err := j.builder.GroupOf(s.Series.Tags())
	if err != nil {
		return nil, err
	}
	cell, err := group.Cell(j.builder.query.window.Start(at))
	if err != nil {
		return nil, err
	}
	if cell.more == nil || cell.more.Steps == nil {
		return nil, ErrNoDetail
	}
	return cell.more.Steps, nil
}

// LeadQuery returns the query for the leads that are still missing, or false if none is needed.
func (j *Joiner) LeadQuery() (Query, bool) {
	if !j.builder.query.NeedsLead() {
		return Query{}, false
	}
	lacking := slices.DeleteFunc(slices.Clone(j.order), func(s *joined) bool { return s.led })
	if len(lacking) == 0 {
		return Query{}, false
	}
	q := j.builder.query.Earlier()
	q.groupBy, q.detail = nil, DetailEnds|DetailNewest|DetailEdges
	// Leads of other series are ignored, so any wider selection is right, too.
	if narrow, err := metric.NewSelection(slices.Concat(q.matchers.List(), commonTags(lacking))); err == nil {
		q.matchers = narrow
	}
	return q, true
}

// commonTags returns a matcher for each tag key that all series have, with their values.
func commonTags(series []*joined) (matchers []metric.Matcher) {
	first := series[0].Series.Tags()
	for i := range first.Len() {
		key, values := first.At(i).Key, map[string]bool{}
		for _, s := range series {
			value, _ := s.Series.Tags().Get(key)
			values[value] = true
		}
		if !values[""] && len(values) <= metric.ShortValuesMax {
			matchers = append(matchers,
				metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: slices.Sorted(maps.Keys(values))})
		}
	}
	return matchers
}

// AddLeads takes a table of LeadQuery, for any part of its range.
func (j *Joiner) AddLeads(t Table) {
	for _, e := range t.Edges {
		if s := j.series[e.Series.Key()]; s != nil && (!s.led || e.Last.At >= s.lead.At) {
			s.lead, s.led = e.Last, true
		}
	}
}

// Table returns the finished table. The joiner must not be used afterwards.
func (j *Joiner) Table() (Table, error) {
	for _, s := range j.order {
		if s.led {
			if err := j.step(s, s.lead, s.First); err != nil {
				return Table{}, err
			}
			s.First = s.lead
		}
		steps, err := j.stepsAt(s, s.Last.At)
		if err != nil {
			return Table{}, err
		}
		steps.addSlope(s.Edge)
	}
	return j.builder.Table(), nil
}
