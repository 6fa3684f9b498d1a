package aggregate

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Limits on the memory of a quantile search.
const (
	// PlannedCellsMax bounds the cells of a Narrowing.
	PlannedCellsMax = 100_000
	// SpansMax bounds the spans of one cell.
	SpansMax = AggregationsMax
	// PlannedSpansMax bounds the spans of a Narrowing.
	PlannedSpansMax = 4 * PlannedCellsMax
	// BinsMax bounds the bins of one span.
	BinsMax = 4096
	// SpanValuesMax bounds the values that one span keeps; beyond it, the span keeps only their count.
	SpanValuesMax = 8192
	// HeldMax bounds the numbers that one table holds for quantiles: values, and three for each bin.
	HeldMax = 4 << 20
	// binNumbers is how much a bin counts towards HeldMax.
	binNumbers = 3
)

// ErrTooManyHeld is returned for a round of a quantile search that finds far more values than the round before.
var ErrTooManyHeld = fault.Newf(fault.Unprocessable, "too_many_held",
	"quantiles would hold more than %d values and counters in memory; use fewer groups or wider windows", HeldMax)

// Scale defines how a Span is divided into bins.
type Scale uint8

// The scales. The numbers are part of the wire format.
const (
	// Values uses no bins and keeps the values themselves.
	Values Scale = iota
	// Linear uses bins of equal width: the bin of v is ⌊(v−Low)·Factor⌋, at most Bins−1.
	Linear
	// Ordinal uses bins with equally many representable floats: the bin of v is orderOf(v)−orderOf(Low), shifted right
	// by Shift bits. It narrows any distribution in a few rounds.
	Ordinal
)

// Span requests counts for the values of one cell from Low to High, both inclusive: how many are below Low, how many
// are inside, and either the counts per bin or the values themselves. Below and inside are decided only by comparing
// values with Low and High, and they determine the result. The bin of a value at a bin's edge only guides the next
// round, so storage may compute bins in any way, including SQL's floor((value-low)*factor), as long as a greater value
// never falls into a lower bin.
//
// The common case, and the one worth a fast path, is one cell (no group, no window) with one Linear span in the first
// round and then a few Values spans.
type Span struct { //nolint:recvcheck // built by value, looked at in place by loops over values
	Low, High float64 // finite, Low <= High
	Scale     Scale
	Bins      int     // with Linear and Ordinal
	Factor    float64 // with Linear: bins per unit of value, finite and above 0
	Shift     uint8   // with Ordinal
}

// Binned returns s divided into at most the given number of bins. They are linear if scale is Linear and the width
// allows it, and ordinal otherwise.
func (s Span) Binned(bins int, scale Scale) Span {
	width := s.High - s.Low
	factor := float64(bins) / width
	if scale == Linear && width > 0 && isFinite(width) && isFinite(factor) && factor > 0 {
		s.Scale, s.Bins, s.Factor = Linear, bins, factor
		return s
	}
	floats := uint64(orderOf(s.High)) - uint64(orderOf(s.Low))
	s.Scale, s.Shift = Ordinal, 0
	for floats>>s.Shift >= uint64(bins) {
		s.Shift++
	}
	s.Bins = int(floats>>s.Shift) + 1
	return s
}

// orderOf maps floats to integers so that a < b exactly when orderOf(a) < orderOf(b); both zeros map to 0.
func orderOf(v float64) int64 {
	bits := int64(math.Float64bits(v))
	if bits < 0 {
		return math.MinInt64 - bits
	}
	return bits
}

// Bin returns the bin of v, which lies inside s.
func (s *Span) Bin(v float64) int {
	if s.Scale == Linear {
		return min(int((v-s.Low)*s.Factor), s.Bins-1)
	}
	return min(int((uint64(orderOf(v))-uint64(orderOf(s.Low)))>>s.Shift), s.Bins-1)
}

// check rejects an invalid span.
func (s *Span) check() error {
	ok := s.Low <= s.High && isFinite(s.Low) && isFinite(s.High)
	switch s.Scale {
	case Values:
		ok = ok && s.Bins == 0
	case Linear:
		ok = ok && s.Bins > 0 && s.Bins <= BinsMax && s.Factor > 0 && isFinite(s.Factor)
	case Ordinal:
		ok = ok && s.Bins > 0 && s.Bins <= BinsMax && s.Shift < 64
	default:
		ok = false
	}
	if !ok {
		return fault.Field("narrowing", "has a bad span", "low at or below high, and bins within limits")
	}
	return nil
}

// PlannedCell lists the spans of one cell.
type PlannedCell struct {
	Tags  []string // the group: values of the query's GroupBy keys
	Start metric.Timestamp
	Spans []Span // disjoint, ascending
}

// Narrowing is the request of one round of an exact quantile search: the spans for each listed cell. Other groups may
// be omitted. It is immutable; the zero Narrowing lists no cell. Build it with NewNarrowing.
type Narrowing struct {
	cells  []PlannedCell
	groups map[string]map[metric.Timestamp][]Span
}

// NewNarrowing validates cells and takes ownership of them.
func NewNarrowing(cells []PlannedCell) (Narrowing, error) {
	n := Narrowing{cells: cells, groups: map[string]map[metric.Timestamp][]Span{}}
	held, spans := 0, 0
	for i := range cells {
		c := &cells[i]
		if len(c.Spans) == 0 || len(c.Spans) > SpansMax {
			return Narrowing{}, fault.Field("narrowing", "has a cell without spans or with too many",
				"1 to 32 spans a cell")
		}
		for j := range c.Spans {
			if err := c.Spans[j].check(); err != nil {
				return Narrowing{}, err
			}
			if j > 0 && c.Spans[j].Low <= c.Spans[j-1].High {
				return Narrowing{}, fault.Field("narrowing", "has spans that overlap", "disjoint spans, ascending")
			}
			held += c.Spans[j].Bins * binNumbers
		}
		spans += len(c.Spans)
		if i == PlannedCellsMax || spans > PlannedSpansMax {
			return Narrowing{}, fault.Field("narrowing", "has too many cells or spans", "several rounds")
		}
		key := groupKey(c.Tags)
		starts := n.groups[key]
		if starts == nil {
			starts = map[metric.Timestamp][]Span{}
			n.groups[key] = starts
		}
		if starts[c.Start] != nil {
			return Narrowing{}, fault.Field("narrowing", "names a cell twice", "each cell once")
		}
		starts[c.Start] = c.Spans
	}
	if held > HeldMax {
		return Narrowing{}, ErrTooManyHeld.WithDetail("limit", HeldMax)
	}
	return n, nil
}

// IsZero reports whether no cell is listed.
func (n Narrowing) IsZero() bool { return len(n.cells) == 0 }

// Cells returns the listed cells; callers must not change them.
func (n Narrowing) Cells() []PlannedCell { return n.cells }

// Spans returns the spans of one cell, or nil if it is not listed; callers must not change them.
func (n Narrowing) Spans(group []string, start metric.Timestamp) []Span {
	return n.spans(groupKey(group), start)
}

func (n Narrowing) spans(group string, start metric.Timestamp) []Span { return n.groups[group][start] }
