package aggregate

import "github.com/raftmetrics/raftmetrics/domain/fault"

// Request is a client's whole question: a query for partials, and how to compute the answer from them.
type Request struct {
	Query        Query
	Aggregations []Aggregation // not empty, each once
	Fill         Fill
	Ranking      *Ranking // nil: groups are ordered by their tags
	Limit        int      // greatest number of groups in the answer; 0: all
	// WithoutLead leaves out the step that leads into the range, for nodes of 03c388b, which do not know DetailLead.
	WithoutLead bool
}

// first returns the query of the first round.
func (qn *Request) first() Query {
	detail := DetailOf(qn.Aggregations)
	if qn.WithoutLead {
		detail &^= DetailLead
	}
	return qn.Query.asking(detail)
}

// Search answers a question in rounds. In each round it needs the table of a query. Most questions take one round, exact
// quantiles usually two or three more. Samples that are written between the rounds do no harm. It is not safe for
// concurrent use.
//
//	for s := NewSearch(question); ; {
//		q, more, err := s.Next()
//		…if !more { return s.Answer() }
//		…err = s.Take(table of q)
//	}
type Search struct {
	query   Request
	stage   stage
	all     Table // result of the first round
	kept    []Group
	exact   *quantiles // in stageRank and stageNarrow
	base    Query      // the query whose cells exact searches
	earlier *earlier   // from stageEarlier on
	read    int64      // number of samples that the tables were read from
}

// stage is the purpose of the next table.
type stage uint8

const (
	stageFirst   stage = iota // everything but exact quantiles
	stageWhole                // groups without windows, to rank them by a quantile
	stageRank                 // searches the quantile that ranks the groups
	stageNarrow               // searches the answer's quantiles
	stageSettled              // nothing more is needed of the range itself
	stageBefore               // finds the newest sample before the range of each group
	stageEarlier              // computes the window of that sample
	stageDone                 // the answer is complete
)

// NewSearch starts a search.
func NewSearch(query Request) *Search {
	query.Query.manyGroups = query.Ranking != nil || query.Limit > 0
	return &Search{query: query}
}

// Next returns the query whose table Take needs next. more is false once the answer is complete.
func (s *Search) Next() (q Query, more bool, err error) {
	for {
		switch s.stage {
		case stageFirst:
			return s.query.first(), true, nil
		case stageWhole:
			return s.query.Query.Whole(0), true, nil
		case stageSettled:
			if s.stage = stageDone; s.looksBack() {
				s.stage = stageBefore
			}
			continue
		case stageBefore:
			return s.query.Query.newestBefore(), true, nil
		case stageEarlier:
			if q, more, err := s.earlier.next(); more || err != nil {
				return q, more, err
			}
			s.stage = stageDone
			continue
		case stageDone:
			return Query{}, false, nil
		case stageRank, stageNarrow:
		}
		n, more, err := s.exact.next()
		if more || err != nil {
			return s.base.Narrowed(n), more, err
		}
		if s.stage == stageRank {
			s.rank(s.exactRanks())
		}
		if s.stage == stageRank && !s.query.Query.window.IsZero() {
			if err := s.narrow(); err != nil {
				return Query{}, false, err
			}
			continue
		}
		s.stage = stageSettled
	}
}

// Bytes estimates the memory of the search between its rounds.
func (s *Search) Bytes() int64 {
	cells := 0
	for i := range s.all.Groups {
		cells += len(s.all.Groups[i].Cells)
	}
	q := s.query.first()
	bytes := q.tableBytes(len(s.all.Groups), cells)
	if s.exact != nil {
		bytes += s.exact.bytes()
	}
	if s.earlier != nil && s.earlier.search != nil {
		bytes += s.earlier.search.Bytes()
	}
	return bytes
}

// Known reports, after the first Take, whether the metric has any series.
func (s *Search) Known() bool { return s.all.SeriesKnown }

// Take receives the table of the last query of Next. The search owns it from then on.
func (s *Search) Take(t Table) (err error) {
	s.read += t.SamplesRead
	switch s.stage {
	case stageFirst:
		s.all, s.kept = t, t.Groups
		return s.choose()
	case stageWhole:
		s.stage, s.base = stageRank, s.query.Query.Whole(0)
		s.exact, err = newQuantiles(s.base, t, s.query.Aggregations[:1])
		return err
	case stageRank, stageNarrow:
		return s.exact.take(t)
	case stageBefore:
		s.stage, s.earlier = stageEarlier, newEarlier(s.query, t)
		return nil
	case stageEarlier:
		return s.earlier.search.Take(t)
	case stageSettled, stageDone:
	}
	return errSearch
}

// choose selects the groups of the answer from the first table, or starts the rounds that this needs.
func (s *Search) choose() error {
	r := s.query.Ranking
	if r == nil {
		s.limit()
		return s.narrow()
	}
	first := s.query.Aggregations[0]
	if _, is := first.Quantile(); is {
		if !s.query.Query.window.IsZero() {
			s.stage = stageWhole
			return nil
		}
		if err := s.narrow(); err != nil {
			return err
		}
		s.stage = stageRank
		return nil
	}
	values, query := make([]Value, len(s.kept)), s.query.Query.Whole(0)
	for i, g := range s.kept {
		var err error
		if values[i], err = evaluate(&query, first, &Cell{Partial: whole(g)}); err != nil {
			return err
		}
	}
	s.rank(values)
	return s.narrow()
}

// exactRanks returns the quantile that ranks, for each group.
func (s *Search) exactRanks() []Value {
	values := make([]Value, len(s.kept))
	for i, g := range s.kept {
		values[i].Null = true
		start := g.Cells[0].Start
		if !s.query.Query.window.IsZero() {
			start = 0
		}
		if found := s.exact.values(groupKey(g.Tags), start); found != nil {
			values[i] = Value{Number: found[0].value, Null: found[0].null}
		}
	}
	return values
}

func (s *Search) rank(values []Value) {
	s.kept = s.query.Ranking.rank(s.kept, values)
	s.limit()
}

func (s *Search) limit() {
	if n := s.query.Limit; n > 0 && n < len(s.kept) {
		s.kept = s.kept[:n]
	}
}

// narrow starts the search for the exact quantiles of the kept groups, if the question has any.
func (s *Search) narrow() (err error) {
	var sought []Aggregation
	for _, f := range s.query.Aggregations {
		if _, is := f.Quantile(); is {
			sought = append(sought, f)
		}
	}
	s.exact, s.stage = nil, stageSettled
	if sought != nil {
		s.stage, s.base = stageNarrow, s.query.Query
		s.exact, err = newQuantiles(s.base, Table{Groups: s.kept}, sought)
	}
	return err
}

var errSearch = fault.New(fault.Internal, "search_order", "internal error: search steps called out of order; please report it")

// Answer returns the answer once Next has returned more = false. It returns ErrOverflow for a sum or avg out
// of range and ErrTooManyWindows or ErrTooManyCells if filling exceeds the limits.
func (s *Search) Answer() (Result, error) {
	if s.stage != stageDone {
		return Result{}, errSearch
	}
	f := newFinisher(s.query)
	f.exact = s.exact
	if s.earlier != nil {
		f.before = s.earlier.values
	}
	result, err := f.finish(Table{SeriesKnown: s.all.SeriesKnown, Groups: s.kept}, s.all)
	result.SamplesRead = s.read
	return result, err
}
