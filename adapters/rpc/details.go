package rpc

import (
	"fmt"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// sumsPerCell is the number of values per cell in the steps column: three sums, each with its compensation.
const sumsPerCell = 6

// columnOf returns the column of a measure. The spread measure has its own.
func columnOf(m *workerpb.Details, of *aggregate.Measure) *[]float64 {
	if of.Detail == aggregate.DetailSpread {
		return &m.Spreads
	}
	return &m.Sums
}

// encodeDetails returns nil if no cell has details.
func encodeDetails(t aggregate.Table, detail aggregate.Detail) *workerpb.Details {
	measures := detail.Measures()
	m := &workerpb.Details{}
	found := false
	for _, g := range t.Groups {
		for i := range g.Cells {
			d := g.Cells[i].Partial.Details()
			found = found || d.Ends != nil || d.Sums != nil || d.Steps != nil || d.Spans != nil
			if d.Ends != nil {
				for _, e := range []aggregate.End{d.Ends.First, d.Ends.Last} {
					m.EndTimes, m.EndValues, m.EndSeries = append(m.EndTimes, int64(e.At)),
						append(m.EndValues, e.Value), append(m.EndSeries, e.Series)
				}
			}
			sums := d.Sums
			for _, of := range measures {
				if len(sums) < of.Sums {
					break // the calling node rejects this
				}
				column := columnOf(m, of)
				for _, s := range sums[:of.Sums] {
					*column = append(*column, s.High, s.Low)
				}
				sums = sums[of.Sums:]
			}
			if s := d.Steps; s != nil {
				m.Steps = append(m.Steps, s.Increase.High, s.Increase.Low, s.Delta.High, s.Delta.Low, s.Slope.High,
					s.Slope.Low)
			}
			for i := range d.Spans {
				encodeSpan(m, &d.Spans[i])
			}
		}
	}
	if !found {
		return nil
	}
	return m
}

func encodeSpan(m *workerpb.Details, s *aggregate.SpanCount) {
	m.Below, m.Inside = append(m.Below, s.Below), append(m.Inside, s.Inside)
	m.Values = append(m.Values, s.Values...)
	if s.Bins == nil {
		return
	}
	used := uint32(0)
	for i, b := range s.Bins {
		if b.Count == 0 {
			continue
		}
		used++
		m.Bins, m.BinCounts = append(m.Bins, uint32(i)), append(m.BinCounts, b.Count)
		m.BinMinima, m.BinMaxima = append(m.BinMinima, b.Min), append(m.BinMaxima, b.Max)
	}
	m.BinsUsed = append(m.BinsUsed, used)
}

// detailReader reads the columns of Details cell by cell.
type detailReader struct {
	query    aggregate.Query
	measures []*aggregate.Measure // of query
	m        *workerpb.Details
	cells    int // total number of cells, for preallocation
	// Offsets of the next cell, span, span with bins, bin and value in their columns.
	cell, span, binned, bin, value int
	sum                            map[*[]float64]int // offset of the next sum in each column

	ends  []aggregate.Ends
	steps []aggregate.Steps
	sums  []aggregate.Compensated
}

func newDetailReader(q aggregate.Query, m *workerpb.Details, cells int) *detailReader {
	r := &detailReader{query: q, measures: q.Detail().Measures(), m: m, cells: cells, sum: map[*[]float64]int{}}
	sums := 0
	for _, of := range r.measures {
		sums += of.Sums
	}
	r.sums = make([]aggregate.Compensated, 0, sums*cells)
	return r
}

// appendRef appends v to kept and returns a pointer to the new element. The first call allocates for all cells.
func appendRef[T any](kept *[]T, v T, cells int) *T {
	if *kept == nil {
		*kept = make([]T, 0, cells)
	}
	*kept = append(*kept, v)
	return &(*kept)[len(*kept)-1]
}

// next returns the details of the next cell. The query determines which spans the cell has.
func (r *detailReader) next(group []string, start metric.Timestamp) (d aggregate.Details, err error) {
	detail := r.query.Detail()
	i := r.cell
	r.cell++
	if detail&aggregate.DetailEnds != 0 {
		if len(r.m.GetEndTimes()) < 2*i+2 || len(r.m.GetEndValues()) < 2*i+2 || len(r.m.GetEndSeries()) < 2*i+2 {
			return d, errMessage
		}
		end := func(j int) aggregate.End {
			return aggregate.End{
				At: metric.Timestamp(r.m.GetEndTimes()[j]), Value: r.m.GetEndValues()[j], Series: r.m.GetEndSeries()[j],
			}
		}
		d.Ends = appendRef(&r.ends, aggregate.Ends{First: end(2 * i), Last: end(2*i + 1)}, r.cells)
	}
	if d.Sums, err = r.nextSums(); err != nil {
		return d, err
	}
	if detail&aggregate.DetailSteps != 0 {
		sums, err := sumsOf(r.m.GetSteps(), i)
		if err != nil {
			return d, err
		}
		d.Steps = appendRef(&r.steps, aggregate.Steps{Increase: sums[0], Delta: sums[1], Slope: sums[2]}, r.cells)
	}
	for _, s := range r.query.Narrowing().Spans(group, start) {
		count, err := r.nextSpan(s)
		if err != nil {
			return d, err
		}
		d.Spans = append(d.Spans, count)
	}
	return d, nil
}

// nextSums returns the sums of the next cell's measures.
func (r *detailReader) nextSums() ([]aggregate.Compensated, error) {
	first := len(r.sums)
	for _, of := range r.measures {
		if r.m == nil {
			return nil, errMessage
		}
		column := columnOf(r.m, of)
		at := r.sum[column]
		if len(*column) < at+2*of.Sums {
			return nil, errMessage
		}
		for ; at < r.sum[column]+2*of.Sums; at += 2 {
			r.sums = append(r.sums, aggregate.Compensated{High: (*column)[at], Low: (*column)[at+1]})
		}
		r.sum[column] = at
	}
	if first == len(r.sums) {
		return nil, nil
	}
	return r.sums[first:len(r.sums):len(r.sums)], nil
}

func sumsOf(column []float64, cell int) (sums [sumsPerCell / 2]aggregate.Compensated, err error) {
	first := cell * sumsPerCell
	if len(column) < first+sumsPerCell {
		return sums, errMessage
	}
	for i := range sums {
		sums[i] = aggregate.Compensated{High: column[first+2*i], Low: column[first+2*i+1]}
	}
	return sums, nil
}

func (r *detailReader) nextSpan(s aggregate.Span) (c aggregate.SpanCount, err error) {
	i := r.span
	r.span++
	if len(r.m.GetBelow()) <= i || len(r.m.GetInside()) <= i {
		return c, errMessage
	}
	c.Below, c.Inside = r.m.GetBelow()[i], r.m.GetInside()[i]
	if s.Bins > 0 {
		c.Bins, err = r.nextBins(s.Bins)
		return c, err
	}
	if c.Inside > aggregate.SpanValuesMax {
		return c, nil
	}
	n := int(c.Inside)
	if len(r.m.GetValues()) < r.value+n {
		return c, errMessage
	}
	c.Values = r.m.GetValues()[r.value : r.value+n : r.value+n]
	r.value += n
	return c, nil
}

// nextBins returns the n bins of one span.
func (r *detailReader) nextBins(n int) ([]aggregate.Bin, error) {
	if len(r.m.GetBinsUsed()) <= r.binned {
		return nil, errMessage
	}
	used := int(r.m.GetBinsUsed()[r.binned])
	r.binned++
	for _, column := range []int{
		len(r.m.GetBins()), len(r.m.GetBinCounts()), len(r.m.GetBinMinima()), len(r.m.GetBinMaxima()),
	} {
		if used > n || column < r.bin+used {
			return nil, errMessage
		}
	}
	bins := make([]aggregate.Bin, n)
	for i := range bins {
		bins[i] = aggregate.EmptyBin()
	}
	before := -1
	for i := r.bin; i < r.bin+used; i++ {
		at := int64(r.m.GetBins()[i])
		if at <= int64(before) || at >= int64(n) {
			return nil, errMessage
		}
		before = int(at)
		bins[at] = aggregate.Bin{Count: r.m.GetBinCounts()[i], Min: r.m.GetBinMinima()[i], Max: r.m.GetBinMaxima()[i]}
	}
	r.bin += used
	return bins, nil
}

func encodeNarrowing(n aggregate.Narrowing) *workerpb.Narrowing {
	if n.IsZero() {
		return nil
	}
	m := &workerpb.Narrowing{}
	for _, c := range n.Cells() {
		m.Tags = append(m.Tags, c.Tags...)
		m.Starts = append(m.Starts, int64(c.Start))
		m.Spans = append(m.Spans, uint32(len(c.Spans)))
		for _, s := range c.Spans {
			m.Lows, m.Highs = append(m.Lows, s.Low), append(m.Highs, s.High)
			m.Scales, m.Bins = append(m.Scales, uint32(s.Scale)), append(m.Bins, uint32(s.Bins))
			m.Factors, m.Shifts = append(m.Factors, s.Factor), append(m.Shifts, uint32(s.Shift))
		}
	}
	return m
}

// decodeNarrowing checks the lengths of the columns; NewNarrowing checks their values.
func decodeNarrowing(m *workerpb.Narrowing, tagsPerCell int) (aggregate.Narrowing, error) {
	cells := len(m.GetStarts())
	if m == nil || cells == 0 {
		return aggregate.Narrowing{}, nil
	}
	total := 0
	for _, n := range m.GetSpans() {
		total += int(min(n, aggregate.SpansMax+1))
	}
	if len(m.GetTags()) != cells*tagsPerCell || len(m.GetSpans()) != cells {
		return aggregate.Narrowing{}, fmt.Errorf("decode narrowing: cells: %w", errMessage)
	}
	for _, n := range []int{
		len(m.GetLows()), len(m.GetHighs()), len(m.GetScales()), len(m.GetBins()), len(m.GetFactors()),
		len(m.GetShifts()),
	} {
		if n != total {
			return aggregate.Narrowing{}, fmt.Errorf("decode narrowing: columns: %w", errMessage)
		}
	}
	plan, spans := make([]aggregate.PlannedCell, cells), make([]aggregate.Span, total)
	for i := range spans {
		spans[i] = aggregate.Span{
			Low: m.GetLows()[i], High: m.GetHighs()[i], Scale: aggregate.Scale(min(m.GetScales()[i], math.MaxUint8)),
			Bins: int(m.GetBins()[i]), Factor: m.GetFactors()[i], Shift: uint8(min(m.GetShifts()[i], math.MaxUint8)),
		}
	}
	for i := range plan {
		n := int(min(m.GetSpans()[i], aggregate.SpansMax+1))
		plan[i] = aggregate.PlannedCell{
			Tags:  m.GetTags()[i*tagsPerCell : (i+1)*tagsPerCell : (i+1)*tagsPerCell],
			Start: metric.Timestamp(m.GetStarts()[i]), Spans: spans[:n:n],
		}
		spans = spans[n:]
	}
	n, err := aggregate.NewNarrowing(plan)
	if err != nil {
		return n, fmt.Errorf("decode narrowing: %w", err)
	}
	return n, nil
}

func encodeListing(l metric.Listing) *workerpb.ListSeriesRequest {
	m := &workerpb.ListSeriesRequest{
		Kind: uint32(l.Kind()), Matchers: encodeMatchers(l.Matchers()), Key: l.Key(), Limit: uint32(l.Limit()),
		Since: int64(l.Since()), Before: int64(l.Before()), Names: encodeMatchers(l.Names()),
		Reserved: l.Reserved(), After: l.After(), Active: l.Active(),
	}
	if !l.Metric().IsZero() {
		m.Metric = l.Metric().String()
	}
	return m
}

func decodeListing(m *workerpb.ListSeriesRequest) (metric.Listing, error) {
	spec := metric.ListingSpec{
		Kind: metric.ListingKind(min(m.GetKind(), math.MaxUint8)), Key: m.GetKey(), Limit: int(m.GetLimit()),
		Since: metric.Timestamp(m.GetSince()), Before: metric.Timestamp(m.GetBefore()),
		Reserved: m.GetReserved(), After: m.GetAfter(), Active: m.GetActive(),
	}
	var err error
	if text := m.GetMetric(); text != "" {
		if spec.Metric, err = metric.New(text); err != nil {
			return metric.Listing{}, err
		}
	}
	if spec.Matchers, err = decodeMatchers(m.GetMatchers()); err != nil {
		return metric.Listing{}, err
	}
	if spec.Names, err = decodeMatchers(m.GetNames()); err != nil {
		return metric.Listing{}, err
	}
	return metric.NewListing(spec)
}

// decodeItems checks that items are a valid result for l: sorted and within its limit.
func decodeItems(items []string, l metric.Listing) ([]string, error) {
	if len(items) > l.ItemsMax() {
		return nil, fmt.Errorf("decode listing: %d items: %w", len(items), errMessage)
	}
	if l.IsRanking() {
		return items, nil // They are in the order of their counts, and merging sorts them again.
	}
	for i := 1; i < len(items); i++ {
		if items[i] <= items[i-1] {
			return nil, fmt.Errorf("decode listing: order: %w", errMessage)
		}
	}
	return items, nil
}
