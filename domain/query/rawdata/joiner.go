package rawdata

import "slices"

// Joiner merges results of consecutive times, which unlike those of shards have the same series. It is not safe for
// concurrent use.
type Joiner struct {
	query  Query
	result Result
	places []map[string]int // by selector and series key: the index in result
	budget *Budget
}

// NewJoiner returns an empty joiner for the result of q, which it charges to q's memory budget.
func NewJoiner(q Query) *Joiner {
	n := len(q.selectors)
	return &Joiner{query: q, result: make(Result, n), places: make([]map[string]int, n), budget: q.Budget()}
}

// Add appends a result whose samples are later than all before. selectors has, for each of its selectors, the index in
// the whole query. A series that is deferred in one result is deferred as a whole. It returns the errors of Budget.
func (j *Joiner) Add(later Result, selectors []int) error {
	kept := later.Len()
	for k, found := range later {
		i := selectors[k]
		if j.places[i] == nil {
			j.places[i] = make(map[string]int, len(found))
		}
		j.result[i] = slices.Grow(j.result[i], len(found))
		for _, s := range found {
			place, known := j.places[i][s.Series.Key()]
			switch {
			case !known:
				if err := j.budget.TakeSeries(s.Series, s.Summary().First); err != nil {
					return err
				}
				s.Columns = slices.Clip(s.Columns) // Storage may share the slice.
				j.places[i][s.Series.Key()] = len(j.result[i])
				j.result[i] = append(j.result[i], s)
			case j.query.selectors[i].Newest:
				kept -= j.result[i][place].Len()
				j.result[i][place] = s
			default:
				kept -= j.result[i][place].extend(s)
			}
		}
	}
	return j.budget.Take(kept)
}

// extend appends later samples of the same series. It returns how many samples of both it has deferred.
func (s *Series) extend(later Series) (deferred int) {
	if !s.IsDeferred() && !later.IsDeferred() {
		s.Columns = append(s.Columns, later.Columns...)
		return 0
	}
	summary := s.Summary()
	if more := later.Summary(); more.Samples > 0 {
		summary.Add(more)
	}
	deferred = s.Len() + later.Len()
	s.Deferred, s.Columns = summary, nil
	return deferred
}

// Result returns the joined result.
func (j *Joiner) Result() Result { return j.result }
