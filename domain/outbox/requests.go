package outbox

import (
	"cmp"
	"slices"
)

// requestSpanMillis bounds the difference between the timestamps of a request. Receivers reject a whole request for one
// sample that is too old or too new; Prometheus allows an hour and ten minutes, respectively.
const requestSpanMillis = 5 * 60 * 1000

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
		return cut(batch, size)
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
		slices.SortStableFunc(series, byTime)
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
	return append(cut(ordered, size), cut(late, size)...)
}

// cut divides samples into requests within size and requestSpanMillis. Series that are in the order of time stay so.
func cut(samples []Sample, size int) (requests [][]Sample) {
	if len(samples) == 0 || slices.MaxFunc(samples, byTime).At-slices.MinFunc(samples, byTime).At <= requestSpanMillis {
		return slices.Collect(slices.Chunk(samples, size))
	}
	for rest := slices.SortedStableFunc(slices.Values(samples), byTime); len(rest) > 0; {
		count := 1
		for count < min(size, len(rest)) && rest[count].At-rest[0].At <= requestSpanMillis {
			count++
		}
		requests = append(requests, rest[:count])
		rest = rest[count:]
	}
	return requests
}

func byTime(a, b Sample) int { return cmp.Compare(a.At, b.At) }
