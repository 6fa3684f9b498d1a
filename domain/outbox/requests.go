package outbox

import (
	"cmp"
	"slices"
)

// Requests cuts a batch into requests of at most size samples, which must be sent one after the other. The result
// depends only on the arguments, so a repeated batch has the same requests.
//
// Each series is in the order of time. A sample that is older than one of an earlier batch goes into a further request
// with its like, because a receiver may reject a whole request for it. Remote write cannot replace a value, so of the
// samples with one timestamp only the last is sent, and none if an earlier batch had one.
func Requests(batch []Sample, size int) [][]Sample {
	disordered := map[string][]Sample{}
	var keys []string
	for i := range batch {
		if s := &batch[i]; s.At <= s.Previous {
			disordered[string(s.Key)] = nil
		}
	}
	size = max(size, 1)
	if len(disordered) == 0 {
		return slices.Collect(slices.Chunk(batch, size))
	}
	var ordered, late []Sample
	for _, s := range batch {
		series, found := disordered[string(s.Key)]
		if !found {
			ordered = append(ordered, s)
			continue
		}
		if series == nil {
			keys = append(keys, string(s.Key))
		}
		disordered[string(s.Key)] = append(series, s)
	}
	for _, key := range keys {
		series := disordered[key]
		newest := series[0].Previous
		slices.SortStableFunc(series, func(a, b Sample) int { return cmp.Compare(a.At, b.At) })
		for i, s := range series {
			s.Previous = newest
			switch {
			case i+1 < len(series) && series[i+1].At == s.At:
			case s.At > newest:
				ordered = append(ordered, s)
				newest = s.At
			case s.At < newest:
				late = append(late, s)
			}
		}
	}
	return slices.AppendSeq(slices.Collect(slices.Chunk(ordered, size)), slices.Chunk(late, size))
}
