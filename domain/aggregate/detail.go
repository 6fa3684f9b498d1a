package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Detail is a bit set that selects what partials carry in addition to count, sum, minimum and maximum. Its values are
// part of the wire format.
type Detail uint32

// The details.
const (
	DetailEnds       Detail = 1 << iota // the first and the last sample
	DetailSpread                        // the sums for Stddev
	DetailSteps                         // the sums for Increase, Rate and Delta
	DetailNarrow                        // the counts for the query's Narrowing; the sum may be missing
	DetailLead                          // with DetailSteps: include the step that leads into the range
	DetailNewest                        // only the newest sample of each series counts
	DetailEdges                         // with an ordered detail: an Edge for each series without a lead; level 4
	DetailRates                         // with DetailSteps: a Timeline of the speeds between samples
	DetailHolds                         // instead of partials: a Timeline of the values between samples
	DetailNeighbours                    // exactly with DetailRates: include the steps across both ends of the range

	// modifiers change how samples are folded; partials do not carry them.
	modifiers = DetailLead | DetailNewest | DetailEdges | DetailRates | DetailHolds | DetailNeighbours
)

// ordered is the set of details that need a series' samples to be added in order.
const ordered = DetailEnds | DetailSteps

// isValid reports whether this release knows all details, and whether they go together.
func (d Detail) isValid() bool {
	switch {
	case d&DetailHolds != 0:
		return d&^(DetailHolds|DetailLead|DetailNewest|DetailEdges) == 0
	case d&DetailRates != 0 && d&DetailSteps == 0, (d&DetailNeighbours == 0) != (d&DetailRates == 0):
		return false
	}
	return d&^DetailAll == 0
}

// DetailOf returns the details that aggregations need of the partials of samples. Quantiles need none: their search
// starts from count, minimum and maximum. Time-weighted aggregations have a query of their own.
func DetailOf(requested []Aggregation) (d Detail) {
	for _, f := range requested {
		if int(f) >= len(aggregations) {
			continue
		}
		d |= aggregations[f].detail
		if aggregations[f].measure != nil {
			d |= aggregations[f].measure.Detail
		}
	}
	return d
}

// End is the first or last sample of a cell.
type End struct {
	At     metric.Timestamp
	Value  float64
	Series string // canonical key; breaks timestamp ties
}

// Details are the plain numbers of a Partial in addition to Parts, for adapters that send or compute them. A field is
// nil if the Partial does not have that detail. All are nil without samples.
type Details struct {
	Ends  *Ends
	Steps *Steps
	Sums  []Compensated // those of the query's measures, see Detail.Measures
	Spans []SpanCount   // one for each Span that the query's Narrowing has for the cell, in that order
}

// Ends are the first and the last sample of a cell.
type Ends struct{ First, Last End }

// merge adds the ends of other samples. If both have samples of the same series and time, those of o are later in the
// log.
func (e *Ends) merge(o Ends) {
	if before(o.First, e.First) {
		e.First = o.First
	}
	if !before(o.Last, e.Last) {
		e.Last = o.Last
	}
}

func before(a, b End) bool { return a.At < b.At || a.At == b.At && a.Series < b.Series }

// ErrNoDetail means that partials are missing a detail that the query needs. It indicates a defect.
var ErrNoDetail = fault.New(fault.Internal, "partial_without_detail",
	"internal error: a partial result is missing a detail; please report it")

// Details returns the details of p, which share p's memory.
func (p Partial) Details() Details {
	if p.more == nil {
		return Details{}
	}
	return p.more.Details
}

// WithDetails returns p with d, and takes ownership of d. d must have the details that q requests, for exactly the
// samples of p. It returns Corrupt if d contradicts p or q.
func (p Partial) WithDetails(q Query, start metric.Timestamp, group []string, d Details) (Partial, error) {
	carried := q.detail &^ (DetailNarrow | modifiers)
	has := bitIf(d.Ends != nil, DetailEnds) | bitIf(d.Steps != nil, DetailSteps)
	spans := q.narrowing.Spans(group, start)
	switch {
	case p.Count() == 0 || has != carried&(DetailEnds|DetailSteps) || len(d.Sums) != carried.sums() ||
		len(d.Spans) != len(spans):
		return Partial{}, errParts
	case d.Ends != nil && !d.Ends.valid(), !spansValid(spans, d.Spans, p.Count()):
		return Partial{}, errParts
	}
	p.more = &extra{Details: d, detail: carried, spans: spans}
	return p, nil
}

func bitIf(is bool, bit Detail) Detail {
	if is {
		return bit
	}
	return 0
}

func (e *Ends) valid() bool {
	return e.First.At <= e.Last.At && isFinite(e.First.Value) && isFinite(e.Last.Value)
}

// extra has the details of a Partial.
type extra struct {
	Details
	detail Detail // selects the measures in Details.Sums
	spans  []Span // the spans of Details.Spans
}

// extraSlabs allocate a builder's details.
type extraSlabs struct {
	extras slab[extra]
	ends   slab[Ends]
	steps  slab[Steps]
	sums   slab[Compensated]
}

// extra returns empty details for a cell. spans are those of the query's narrowing for the cell.
func (s *extraSlabs) extra(detail Detail, spans []Span) *extra {
	x := s.extras.one()
	x.detail, x.spans = detail, spans
	if n := detail.sums(); n > 0 {
		x.Sums = s.sums.alloc(n)[:n]
	}
	if detail&DetailSteps != 0 {
		x.Steps = s.steps.one()
	}
	if len(spans) > 0 {
		x.Spans = newSpanCounts(spans)
	}
	return x
}

// clone returns a copy that shares nothing with x.
func (x *extra) clone() *extra {
	if x == nil {
		return nil
	}
	c := &extra{detail: x.detail, spans: x.spans}
	c.Ends, c.Steps, c.Sums = copied(x.Ends), copied(x.Steps), slices.Clone(x.Sums)
	if x.Spans != nil {
		c.Spans = slices.Clone(x.Spans)
		for i := range c.Spans {
			c.Spans[i].Bins = slices.Clone(c.Spans[i].Bins)
			c.Spans[i].Values = slices.Clone(c.Spans[i].Values)
		}
	}
	return c
}

func copied[T any](p *T) *T {
	if p == nil {
		return nil
	}
	c := *p
	return &c
}

// mergeExtra merges b into a and returns a. Both must have samples. It returns nil unless both have the same details.
func mergeExtra(a, b *extra) *extra {
	if a == nil || b == nil || (a.Ends == nil) != (b.Ends == nil) || (a.Steps == nil) != (b.Steps == nil) ||
		len(a.Sums) != len(b.Sums) || len(a.Spans) != len(b.Spans) {
		return nil
	}
	if a.Ends != nil {
		a.Ends.merge(*b.Ends)
	}
	if a.Steps != nil {
		a.Steps.merge(*b.Steps)
	}
	for i := range a.Sums {
		a.Sums[i].Add(b.Sums[i])
	}
	for i := range a.Spans {
		a.Spans[i].merge(&b.Spans[i])
	}
	return a
}
