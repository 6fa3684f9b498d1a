package rawdata

import "slices"

// Joiner merges results of consecutive times, which unlike those of shards have the same series. It is not safe for
// concurrent use.
type Joiner struct {
	query   Query
	result  Result
	places  []map[string]int // by selector and series key: the index in result
	samples int
}

// NewJoiner returns an empty joiner for the result of q.
func NewJoiner(q Query) *Joiner {
	return &Joiner{query: q, result: make(Result, len(q.selectors)), places: make([]map[string]int, len(q.selectors))}
}

// Add appends a result whose samples are later than all before. selectors has, for each of its selectors, the index in
// the whole query. A series that is deferred in one result is deferred as a whole. It returns ErrTooMany.
func (j *Joiner) Add(later Result, selectors []int) error {
	j.samples += later.Len()
	if j.query.inlineMax == 0 && j.samples > SamplesMax {
		return ErrTooMany
	}
	for k, found := range later {
		i := selectors[k]
		if j.places[i] == nil {
			j.places[i] = make(map[string]int, len(found))
		}
		for _, s := range found {
			place, known := j.places[i][s.Series.Key()]
			switch {
			case !known:
				j.places[i][s.Series.Key()] = len(j.result[i])
				j.result[i] = append(j.result[i], s)
			case j.query.selectors[i].Newest:
				j.result[i][place] = s
			default:
				j.result[i][place].extend(s)
			}
		}
	}
	return nil
}

// extend appends later samples of the same series.
func (s *Series) extend(later Series) {
	if !s.IsDeferred() && !later.IsDeferred() {
		s.Columns = append(slices.Clip(s.Columns), later.Columns...) // Storage may share the slice.
		return
	}
	summary := s.Summary()
	if more := later.Summary(); more.Samples > 0 {
		summary.Add(more)
	}
	s.Deferred, s.Columns = summary, nil
}

// Result returns the joined result.
func (j *Joiner) Result() Result { return j.result }
