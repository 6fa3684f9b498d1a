package aggregate

import (
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Request is a client's complete query: a Query for partials, and how to compute the result from them.
type Request struct {
	Query        Query
	Aggregations []Aggregation // not empty, each once
	Fill         Fill
	Ranking      *Ranking // nil: groups are ordered by their tags
	Limit        int      // maximum number of groups in the result; 0: all
	// FillUntil is a time that the filled windows of a range with an open end reach, unless that exceeds a limit. If it
	// is nil, they end with the last sample.
	FillUntil *metric.Timestamp
	// WithoutLead omits the step that leads into the range, for nodes of release 03c388b, which do not support
	// DetailLead.
	WithoutLead bool
}

// first returns the query of the first round.
func (req *Request) first() Query {
	detail := DetailOf(req.Aggregations)
	if req.WithoutLead {
		detail &^= DetailLead
	}
	return req.Query.withDetail(detail)
}

// Search executes a Request in rounds, each of which needs the table of one Query. Most requests take one round; exact
// quantiles usually take two or three more. Concurrent writes between rounds are safe. A Search is not safe for
// concurrent use.
//
//	for s := NewSearch(request); ; {
//		q, more, err := s.Next()
//		…if !more { return s.Result() }
//		…err = s.Take(table of q)
//	}
type Search struct {
	request Request
	stage   stage
	all     Table // result of the first round
	kept    []Group
	exact   *quantiles // in stageRank and stageNarrow
	base    Query      // the query whose cells exact searches
	earlier *earlier   // from stageEarlier on
	read    int64      // number of samples that the tables were read from

	truncated bool
}

// stage is the purpose of the next table.
type stage uint8

const (
	stageFirst   stage = iota // everything but exact quantiles
	stageWhole                // groups without windows, to rank them by a quantile
	stageRank                 // searches the quantile that ranks the groups
	stageNarrow               // searches the result's quantiles
	stageSettled              // nothing more is needed of the range itself
	stageBefore               // finds the newest sample before the range of each group
	stageEarlier              // computes the window of that sample
	stageDone                 // the result is complete
)

// NewSearch starts a search.
func NewSearch(request Request) *Search { return &Search{request: request} }

// Next returns the query whose table Take needs next. more is false once the result is complete.
func (s *Search) Next() (q Query, more bool, err error) {
	for {
		switch s.stage {
		case stageFirst:
			return s.request.first(), true, nil
		case stageWhole:
			return s.request.Query.WithoutWindows(0), true, nil
		case stageSettled:
			s.stage = stageDone
			if len(s.awaitedGroups()) > 0 {
				s.stage = stageBefore
			}
			continue
		case stageBefore:
			return s.request.Query.newestBefore(s.awaitedGroups()), true, nil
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
		if s.stage == stageRank && !s.request.Query.window.IsZero() {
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
	q := s.request.first()
	bytes := q.tableBytes(len(s.all.Groups), cells)
	if s.exact != nil {
		bytes += s.exact.bytes()
	}
	if s.earlier != nil && s.earlier.search != nil {
		bytes += s.earlier.search.Bytes()
	}
	return bytes
}

// Reduce replaces Take if the table has exceeded the memory. It reports whether Next can continue with smaller ones.
func (s *Search) Reduce() bool {
	return (s.stage == stageRank || s.stage == stageNarrow) && s.exact.halveRound()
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
		s.stage, s.base = stageRank, s.request.Query.WithoutWindows(0)
		s.exact, err = newQuantiles(s.base, t, s.request.Aggregations[:1])
		return err
	case stageRank, stageNarrow:
		return s.exact.take(t)
	case stageBefore:
		s.stage, s.earlier = stageEarlier, newEarlier(s.request, t)
		return nil
	case stageEarlier:
		return s.earlier.search.Take(t)
	case stageSettled, stageDone:
	}
	return errSearch
}

// choose selects the result's groups from the first table, or starts the rounds needed to select them.
func (s *Search) choose() error {
	r := s.request.Ranking
	if r == nil {
		s.limit()
		return s.narrow()
	}
	first := s.request.Aggregations[0]
	if _, is := first.Quantile(); is {
		if !s.request.Query.window.IsZero() {
			s.stage = stageWhole
			return nil
		}
		if err := s.narrow(); err != nil {
			return err
		}
		s.stage = stageRank
		return nil
	}
	values, query := make([]Value, len(s.kept)), s.request.Query.WithoutWindows(0)
	for i, g := range s.kept {
		var err error
		if values[i], err = evaluate(&query, first, &Cell{Partial: mergeWindows(g)}); err != nil {
			return err
		}
	}
	s.rank(values)
	return s.narrow()
}

// exactRanks returns each group's ranking quantile.
func (s *Search) exactRanks() []Value {
	values := make([]Value, len(s.kept))
	for i, g := range s.kept {
		values[i].Null = true
		start := g.Cells[0].Start
		if !s.request.Query.window.IsZero() {
			start = 0
		}
		if found := s.exact.values(groupKey(g.Tags), start); found != nil {
			values[i] = Value{Number: found[0].value, Null: found[0].null}
		}
	}
	return values
}

func (s *Search) rank(values []Value) {
	s.kept = s.request.Ranking.rank(s.kept, values)
	s.limit()
}

func (s *Search) limit() {
	if n := s.request.Limit; n > 0 && n < len(s.kept) {
		s.kept = s.kept[:n]
		s.truncated = true
	}
}

// narrow starts the search for the exact quantiles of the kept groups, if the request has any.
func (s *Search) narrow() (err error) {
	var naiveSample []Aggregation
	for _, f := range s.request.Aggregations {
		if _, is := f.Quantile(); is {
			naiveSample = append(naiveSample, f)
		}
	}
	s.exact, s.stage = nil, stageSettled
	if naiveSample != nil {
		s.stage, s.base = stageNarrow, s.request.Query
		s.exact, err = newQuantiles(s.base, Table{Groups: s.kept}, naiveSample)
	}
	return err
}

var errSearch = fault.New(fault.Internal, "search_order",
	"internal error: search steps called out of order; please report it")

// Result returns the result once Next has returned more = false. It returns ErrOverflow for a sum or avg out of range,
// and ErrTooManyWindows or ErrTooManyCells if filling exceeds the limits.
func (s *Search) Result() (Result, error) {
	if s.stage != stageDone {
		return Result{}, errSearch
	}
	f := newFinisher(s.request)
	f.exact = s.exact
	if s.earlier != nil {
		f.before = s.earlier.values
	}
	result, err := f.finish(Table{SeriesKnown: s.all.SeriesKnown, Groups: s.kept}, s.all)
	result.SamplesRead = s.read
	result.Truncated = s.truncated
	return result, err
}
