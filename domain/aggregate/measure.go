package aggregate

import "slices"

// Measure is a detail that consists of sums over samples, which may be added in any order. Measures therefore merge by
// adding their sums, which nodes exchange. Each aggregation names the measure that it needs.
type Measure struct {
	Detail Detail // its bit; part of the wire format, so it never changes
	Sums   int    // number of sums
	add    func(sums []Compensated, values []float64)
}

// measures holds the measures of all aggregations, ascending by Detail.
var measures = func() (all []*Measure) {
	for i := range aggregations {
		if m := aggregations[i].measure; m != nil && !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b *Measure) int { return int(a.Detail) - int(b.Detail) })
	return all
}()

// Measures returns the measures in d, in the order of their sums in Details.Sums.
func (d Detail) Measures() (in []*Measure) {
	for _, m := range measures {
		if d&m.Detail != 0 {
			in = append(in, m)
		}
	}
	return in
}

// allDetails returns all details.
func allDetails() Detail {
	all := DetailEnds | DetailSteps | DetailNarrow | modifiers
	for _, m := range measures {
		all |= m.Detail
	}
	return all
}

// DetailAll has all details.
var DetailAll = allDetails()

// sums returns how many sums the measures in d have.
func (d Detail) sums() (n int) {
	for _, m := range measures {
		if d&m.Detail != 0 {
			n += m.Sums
		}
	}
	return n
}

// addAll adds values to all measures.
func (x *extra) addAll(values []float64) {
	at := 0
	for _, m := range measures {
		if x.detail&m.Detail != 0 {
			m.add(x.Sums[at:at+m.Sums], values)
			at += m.Sums
		}
	}
	for i := range x.Spans {
		x.Spans[i].addAll(&x.spans[i], values)
	}
}

// sumsOf returns the sums of m, or nil if x does not have them.
func (x *extra) sumsOf(m *Measure) []Compensated {
	if x == nil || x.detail&m.Detail == 0 {
		return nil
	}
	at := (x.detail & (m.Detail - 1)).sums()
	return x.Sums[at : at+m.Sums]
}
