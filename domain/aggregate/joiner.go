package aggregate

import (
	"cmp"
	"slices"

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
	err = j.step(group, s, s.Last, e.First)
	s.Steps.add(stepBetween(s.Last, e.First))
	s.Steps.add(e.Steps.Last)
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
		group.timeline().spreadStep(from, to)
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

// newestEdges returns q for the newest sample of each series, as an edge. With DetailHolds that may be a stale marker.
func (q Query) newestEdges(detail Detail) Query {
	q.groupBy, q.listed, q.detail = nil, nil, detail|DetailNewest|DetailEdges
	return q
}

// leadsQuery returns the query for the leads of all series.
func (j *Joiner) leadsQuery() Query {
	if q := j.builder.query; q.HasHolds() {
		return q.Earlier().newestEdges(DetailHolds)
	}
	return j.builder.query.Earlier().newestEdges(DetailEnds)
}

// LeadQuery returns the query for the leads that are still missing, or false if none is needed. It is not for leads
// that ActiveQuery finds.
func (j *Joiner) LeadQuery() (Query, bool) {
	if q := j.builder.query; !q.NeedsLead() || q.hold.Limit > 0 {
		return Query{}, false
	}
	lacking := slices.DeleteFunc(slices.Clone(j.order), func(s *joined) bool { return s.led })
	if len(lacking) == 0 {
		return Query{}, false
	}
	// Leads of other series are ignored, so any wider selection is right, too.
	return j.leadsQuery().narrowedBy(commonTags(lacking)), true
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
		matchers = appendAnyOf(matchers, key, values)
	}
	return matchers
}

// AddLeads takes a table of LeadQuery, for any part of its range.
func (j *Joiner) AddLeads(t Table) error {
	for _, e := range t.Edges {
		lead := e.Last
		if e.Holding != nil {
			lead = e.Holding.newest()
		}
		if s := j.series[e.Series.Key()]; s != nil && (!s.led || lead.At >= s.lead.At) {
			s.lead, s.led = lead, true
		}
	}
	return nil
}

// ActiveQuery returns the query for the leads from Query.ActiveFrom on, which count even if their series has no later
// sample. It returns false if there are none. No table that the joiner gets may then have had leads.
func (j *Joiner) ActiveQuery() (Query, bool) {
	q := j.builder.query
	if q.ActiveFrom() == q.span.From() {
		return Query{}, false
	}
	leads := j.leadsQuery()
	leads.span, _ = leads.span.Since(q.ActiveFrom())
	return leads, true
}

// AddActive takes a table of ActiveQuery, for any part of its range. It follows all calls of Add.
func (j *Joiner) AddActive(t Table) error {
	for _, e := range t.Edges {
		j.seriesOf(Edge{Series: e.Series, Holding: new(noHolding)})
	}
	return cmp.Or(j.builder.err, j.AddLeads(t))
}

// LaterQuery returns the query for the series that have samples after the range, or false if they do not matter. It is
// needless if the last table has had such edges; see Holding.Continues.
func (j *Joiner) LaterQuery() (Query, bool) {
	q, needed := j.builder.query.Later()
	if q.hold.Limit > 0 { // The joiner has all series that can count.
		if len(j.order) == 0 {
			return Query{}, false
		}
		q = q.narrowedBy(commonTags(j.order))
	}
	return q.newestEdges(DetailEnds), needed
}

// AddLater takes a table of LaterQuery, for any part of its range. It follows all calls of Add and AddActive.
func (j *Joiner) AddLater(t Table) error {
	for _, e := range t.Edges {
		s := j.series[e.Series.Key()]
		if s == nil && j.builder.query.hold.Limit == 0 { // A value of any age may hold through the range.
			s, _ = j.seriesOf(Edge{Series: e.Series, Holding: new(noHolding)})
		}
		if s != nil {
			s.Holding.Continues = true
		}
	}
	return j.builder.err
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

func (j *Joiner) endSteps(group GroupHandle, s *joined) error {
	if s.led {
		if err := j.step(group, s, s.lead, s.First); err != nil {
			return err
		}
		steps := OuterSteps{}
		steps.add(stepBetween(s.lead, s.First))
		steps.add(s.Steps.Last)
		s.First, s.Steps = s.lead, steps
	}
	last, err := stepsAt(group, s.Last.At)
	if err == nil {
		group.endSteps(last, &s.Edge, s.Series.Tags().IsDelta())
	}
	return err
}

func (s *joined) endHolding(group GroupHandle) {
	f := holdFold{timeline: group.timeline(), holding: noHolding}
	if s.led {
		f.holding = holdingOf(s.lead)
	}
	f.join(*s.Holding)
	f.end()
}
