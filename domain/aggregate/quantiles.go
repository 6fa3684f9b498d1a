package aggregate

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// roundsMax bounds the rounds of one cell. Without concurrent writes, any search ends after two linear and at
	// most eleven ordinal rounds.
	roundsMax = 24
	// keepUsual is the most values that are normally requested for a span. It is below SpanValuesMax because more may
	// be written in the meantime.
	keepUsual = SpanValuesMax / 2
	// keepMin is how many values a round can keep for every span, so that the longer spans get at least binsMin bins.
	keepMin = 64
	// binsMin is the smallest number of bins that is worth a round; binValues is the target number of values per bin.
	binsMin, binValues = 16, 1024
	// valuesHeldMax and binsHeldMax split HeldMax between them.
	valuesHeldMax, binsHeldMax = HeldMax / 2, HeldMax / 2 / binNumbers
)

// ErrQuantileUnsettled is returned when concurrent writes keep a search from converging.
var ErrQuantileUnsettled = fault.Newf(fault.Unavailable, "quantile_unsettled",
	"the values changed faster than their quantile could be found in %d rounds; try again, "+
		"or query a range that ends in the past", roundsMax)

// quantiles finds the exact quantiles of many cells in rounds. The counts and extremes of the first table give the
// initial bounds. Each round requests counts for the spans that contain the target values, until few enough values
// remain to fetch them. A round's result is self-contained: the count, and the values below and inside each span.
// Samples added or removed between rounds can therefore prolong the search but never make it wrong: the result is the
// quantile as of the cell's last round.
type quantiles struct {
	aggregations []Aggregation
	cells        []quantileCell
	index        map[string]map[metric.Timestamp]int // index into cells by group and window
	open         int                                 // cells still being searched
	plannedMax   int                                 // cells of a round
}

type quantileCell struct {
	tags    []string
	start   metric.Timestamp
	targets []target // one per aggregation
	open    int
	rounds  int
	planned []Span // for the current round
}

// target is one quantile of one cell, with its currently known bounds.
type target struct {
	found      bool
	null       bool // the cell's samples were removed
	value      float64
	low, high  float64
	inside     uint64 // approximate number of values from low to high
	poorRounds int    // rounds that failed to exclude most of them
	span       int    // index into planned
}

// bytes estimates the memory of the search.
func (s *quantiles) bytes() int64 { return quantileBytes(len(s.cells), len(s.aggregations)) }

func quantileBytes(cells, aggregations int) int64 {
	return int64(cells) * int64(aggregations+1) * targetBytes
}

// newQuantiles starts a search for the given quantiles of t's cells, charged to q's memory budget.
func newQuantiles(q Query, t Table, aggregations []Aggregation) (*quantiles, error) {
	s := &quantiles{aggregations: aggregations, index: make(map[string]map[metric.Timestamp]int, len(t.Groups))}
	s.plannedMax = PlannedCellsMax
	total := 0
	for i := range t.Groups {
		total += len(t.Groups[i].Cells)
	}
	if err := q.reserve(quantileBytes(total, len(aggregations))); err != nil {
		return nil, err
	}
	s.cells = make([]quantileCell, 0, total)
	targets := slab[target]{expected: total * len(aggregations)}
	for _, g := range t.Groups {
		starts := make(map[metric.Timestamp]int, len(g.Cells))
		s.index[groupKey(g.Tags)] = starts
		for _, c := range g.Cells {
			starts[c.Start] = len(s.cells)
			cell := quantileCell{
				tags: g.Tags, start: c.Start, targets: targets.alloc(len(aggregations))[:len(aggregations)],
			}
			for i, f := range aggregations {
				t := &cell.targets[i]
				t.low, t.high, t.inside = c.Partial.Min(), c.Partial.Max(), c.Partial.Count()
				switch f.Rank(t.inside) {
				case 1:
					t.found, t.value = true, t.low
				case t.inside:
					t.found, t.value = true, t.high
				default:
					t.setBounds(t.low, t.high, t.inside)
				}
				if !t.found {
					cell.open++
				}
			}
			if cell.open > 0 {
				s.open++
			}
			s.cells = append(s.cells, cell)
		}
	}
	return s, nil
}

// setBounds records that the target value lies between low and high.
func (t *target) setBounds(low, high float64, inside uint64) {
	t.low, t.high, t.inside = low, high, inside
	if low == high {
		t.found, t.value = true, low
	}
}

// values returns the targets of a cell, in the order of the aggregations.
func (s *quantiles) values(group string, start metric.Timestamp) []target {
	if i, ok := s.index[group][start]; ok {
		return s.cells[i].targets
	}
	return nil
}

// next plans a round. It returns false when all quantiles are found.
func (s *quantiles) next() (Narrowing, bool, error) {
	if s.open == 0 {
		return Narrowing{}, false, nil
	}
	plan, counts, err := s.planCells()
	if err != nil {
		return Narrowing{}, false, err
	}
	keep, bins := budget(counts)
	i := 0
	for _, c := range plan {
		for j := range c.Spans {
			if n := counts[i]; n > keep {
				c.Spans[j] = c.Spans[j].Binned(binsFor(n, bins), c.Spans[j].Scale)
			} else {
				c.Spans[j].Scale = Values
			}
			i++
		}
	}
	n, err := NewNarrowing(plan)
	return n, true, err
}

// planCells plans as many open cells as one table can hold; the others wait for a later round. It also returns the
// approximate number of values in each span.
func (s *quantiles) planCells() (plan []PlannedCell, counts []uint64, _ error) {
	var held uint64 // at least: a span needs its values, or bins
	for i := range s.cells {
		c := &s.cells[i]
		if c.open == 0 {
			continue
		}
		if held > valuesHeldMax-SpansMax*keepMin || len(plan) == s.plannedMax ||
			len(counts) > PlannedSpansMax-SpansMax {
			break
		}
		c.rounds++
		if c.rounds > roundsMax {
			return nil, nil, ErrQuantileUnsettled
		}
		if len(plan) == 0 || !slices.Equal(plan[len(plan)-1].Tags, c.tags) {
			held += groupBytes / heldBytes
		}
		counts = c.plan(counts)
		for _, n := range counts[len(counts)-len(c.planned):] {
			held += min(n, keepMin)
		}
		plan = append(plan, PlannedCell{Tags: c.tags, Start: c.start, Spans: c.planned})
	}
	return plan, counts, nil
}

// halveRound drops the current round, and lets later ones have half its cells. It reports false if these would be too
// few for a pass over the samples.
func (s *quantiles) halveRound() bool {
	const plannedMin = 1024
	planned := 0
	for i := range s.cells {
		if s.cells[i].planned != nil {
			s.cells[i].planned = nil
			planned++
		}
	}
	s.plannedMax = planned / 2
	return s.plannedMax >= plannedMin
}

// plan builds disjoint spans for the open targets, each with the scale that its bins would use, and appends their
// approximate numbers of values to counts.
func (c *quantileCell) plan(counts []uint64) []uint64 {
	order := make([]*target, 0, c.open)
	for i := range c.targets {
		if !c.targets[i].found {
			order = append(order, &c.targets[i])
		}
	}
	slices.SortFunc(order, func(a, b *target) int { return cmp.Compare(a.low, b.low) })
	c.planned = nil
	var before *target
	for _, t := range order {
		last := len(c.planned) - 1
		scale := Linear
		if t.poorRounds > 1 {
			scale = Ordinal
		}
		switch {
		case last < 0 || t.low > c.planned[last].High:
			c.planned = append(c.planned, Span{Low: t.low, High: t.high, Scale: scale})
			counts = append(counts, t.inside)
			last++
		case before.low != t.low || before.high != t.high:
			c.planned[last].High = max(c.planned[last].High, t.high)
			counts[len(counts)-1] += t.inside
		}
		before, t.span = t, last
	}
	return counts
}

// budget returns, for spans with the given numbers of values, the largest count for which values are kept, and how many
// bins each other span may have.
func budget(counts []uint64) (keep uint64, bins int) {
	keep = keepUsual
	for ; ; keep /= 2 {
		values, binned := uint64(0), 0
		for _, n := range counts {
			if n <= keep {
				values += n
			} else {
				binned++
			}
		}
		bins = binsHeldMax / max(1, binned)
		if values <= valuesHeldMax {
			return keep, min(bins, BinsMax)
		}
	}
}

// binsFor returns how many bins suit n values.
func binsFor(n uint64, most int) int {
	return int(min(max(n/binValues, 4*binsMin), uint64(most)))
}

// take processes a round's table.
func (s *quantiles) take(t Table) error {
	for _, g := range t.Groups {
		starts := s.index[groupKey(g.Tags)]
		for _, cell := range g.Cells {
			i, ok := starts[cell.Start]
			if !ok || s.cells[i].planned == nil {
				continue
			}
			c := &s.cells[i]
			if err := c.take(cell.Partial, s.aggregations); err != nil {
				return err
			}
			if c.open == 0 {
				s.open--
			}
		}
	}
	s.dropMissing()
	return nil
}

// dropMissing ends the search in cells that are missing from the round's table, because their samples are gone.
func (s *quantiles) dropMissing() {
	for i := range s.cells {
		c := &s.cells[i]
		if c.open == 0 || c.planned == nil {
			continue
		}
		for j := range c.targets {
			if t := &c.targets[j]; !t.found {
				t.found, t.null = true, true
			}
		}
		c.open, c.planned = 0, nil
		s.open--
	}
}

func (c *quantileCell) take(p Partial, aggregations []Aggregation) error {
	if p.more == nil || len(p.more.Spans) != len(c.planned) {
		return ErrNoDetail
	}
	for i := range c.targets {
		t := &c.targets[i]
		if t.found {
			continue
		}
		span := &p.more.Spans[t.span]
		t.take(p, aggregations[i].Rank(p.Count()), c.planned[t.span], span)
		if t.found {
			c.open--
		}
	}
	c.planned = nil
	return nil
}

// take narrows the target to the part of span in which the value of that rank lies, from the count of p's values below
// and inside span.
func (t *target) take(p Partial, rank uint64, span Span, count *SpanCount) {
	switch upTo := count.Below + count.Inside; {
	case rank <= count.Below: // values were added below or removed since the last round
		t.poorRounds = 0
		t.setBounds(p.Min(), math.Nextafter(span.Low, math.Inf(-1)), count.Below)
	case rank > upTo:
		t.poorRounds = 0
		t.setBounds(math.Nextafter(span.High, math.Inf(1)), p.Max(), p.Count()-upTo)
	case span.Low == span.High:
		t.setBounds(span.Low, span.High, count.Inside)
	case count.Bins != nil:
		t.takeBins(rank-count.Below, count)
	case count.Values == nil: // it grew beyond SpanValuesMax
		t.setBounds(span.Low, span.High, count.Inside)
	default:
		t.found, t.value = true, SelectRank(count.Values, int(rank-count.Below))
	}
}

// takeBins finds the bin of the rank-th value inside a span.
func (t *target) takeBins(rank uint64, count *SpanCount) {
	i := 0
	for ; i < len(count.Bins)-1 && rank > count.Bins[i].Count; i++ {
		rank -= count.Bins[i].Count
	}
	bin := count.Bins[i]
	if bin.Count > count.Inside/4 {
		t.poorRounds++
	}
	if bin.Min == bin.Max && !isSeparated(count.Bins, i) {
		// The nodes binned differently, so the bin's rank is uncertain. Check a slightly wider span by comparison.
		t.low, t.high, t.inside = math.Nextafter(bin.Min, math.Inf(-1)), math.Nextafter(bin.Max, math.Inf(1)), bin.Count
		return
	}
	t.setBounds(bin.Min, bin.Max, bin.Count)
}

// isSeparated reports whether all values in lower bins are less, and all in higher bins greater, than those of bin i,
// so that its rank is known.
func isSeparated(bins []Bin, i int) bool {
	for j := range bins {
		if j < i && bins[j].Max >= bins[i].Min || j > i && bins[j].Min <= bins[i].Max {
			return false
		}
	}
	return true
}

// SelectRank returns the rank-th smallest of values, counted from 1, and moves the greater ones after it. It uses
// quickselect (Hoare, CACM 4, 1961) with a median-of-three pivot, and falls back to sorting after too many bad pivots.
func SelectRank(values []float64, rank int) float64 {
	k := rank - 1
	for tries := 0; len(values) > 12 && tries < 32; tries++ {
		n := len(values)
		pivot := median(values[0], values[n/2], values[n-1])
		i, j := 0, n-1
		for i <= j {
			for values[i] < pivot {
				i++
			}
			for values[j] > pivot {
				j--
			}
			if i <= j {
				values[i], values[j] = values[j], values[i]
				i++
				j--
			}
		}
		switch { // [0,j] are at most the pivot, [i,n) at least
		case k <= j:
			values = values[:j+1]
		case k >= i:
			values = values[i:]
			k -= i
		default:
			return pivot
		}
	}
	slices.Sort(values)
	return values[k]
}

func median(a, b, c float64) float64 {
	return max(min(a, b), min(max(a, b), c))
}
