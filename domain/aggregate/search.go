package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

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
	request  Request // after stageWhole, its query has only the ranked groups
	stage    stage
	whole    *Search    // in stageWhole
	ranked   [][]string // the tags of the groups that whole has kept, in their order
	kept     []Group
	contexts []Group // in stageContext
	extent   extent
	exact    *quantiles // from stageRank or stageNarrow on
	earlier  *earlier   // from stageEarlier on
	read     int64      // number of samples that the tables were read from
	bytes    int64      // memory of the tables that kept comes from

	known, truncated bool
	warnings         []string
}

// extent says how far all selected samples reach, also those of groups that the result omits.
type extent struct {
	windows      metric.Interval  // of the starts of their windows
	rates, holds metric.Interval  // the hulls of the timelines' Samples
	context      metric.Timestamp // see Query.contextOf
}

// stage is the purpose of the next table.
type stage uint8

const (
	stageWhole   stage = iota // ranks the groups by a search without windows
	stageExtent               // finds the windows that a ranked result fills
	stageSamples              // everything but time-weighted aggregations and exact quantiles
	stageContext              // the samples around the range, for rates
	stageHolds                // time-weighted aggregations
	stageChoose               // selects the groups, and needs no table
	stageRank                 // searches the quantiles of all groups, since one of them ranks
	stageNarrow               // searches the result's quantiles
	stageBefore               // finds the newest sample before the range of each group
	stageEarlier              // computes the window of that sample
	stageDone                 // the result is complete
)

// NewSearch starts a search.
func NewSearch(request Request) *Search {
	s := &Search{request: request, stage: stageSamples}
	s.extent = extent{windows: metric.NoTime, rates: metric.NoTime, holds: metric.NoTime}
	if request.Ranking != nil && !request.Query.window.IsZero() {
		s.stage, s.whole = stageWhole, NewSearch(request.whole())
	}
	return s
}

// Next returns the query whose table Take needs next. more is false once the result is complete.
func (s *Search) Next() (q Query, more bool, err error) {
	for s.stage != stageDone {
		if q, more, err = s.nextOfStage(); more || err != nil {
			return q, more, err
		}
		if err := s.endStage(); err != nil {
			return Query{}, false, err
		}
	}
	return Query{}, false, nil
}

// nextOfStage returns the next query of the stage. more is false if it needs none.
func (s *Search) nextOfStage() (q Query, more bool, err error) {
	req := &s.request
	switch s.stage {
	case stageWhole:
		return s.whole.Next()
	case stageExtent:
		q = req.Query.withDetail(0)
		q.groupBy = nil
		isOpen := req.beginsWithSamples() || req.endsWithSamples()
		return q, req.Fill != FillNone && isOpen && req.needsSamples(), nil
	case stageSamples:
		return req.samplesQuery(), req.needsSamples(), nil
	case stageContext:
		if s.extent.context > 0 && len(s.kept) > 0 {
			return req.samplesQuery().withContext(s.extent.context), true, nil
		}
	case stageHolds:
		return req.holdsQuery(), req.IsTimeWeighted(), nil
	case stageRank, stageNarrow:
		if s.exact != nil {
			n, more, err := s.exact.next()
			return req.Query.Narrowed(n), more, err
		}
	case stageBefore:
		if awaited := s.awaitedGroups(); len(awaited) > 0 {
			return req.Query.newestBefore(awaited), true, nil
		}
	case stageEarlier:
		if s.earlier != nil {
			return s.earlier.next()
		}
	case stageChoose, stageDone:
	}
	return Query{}, false, nil
}

// endStage moves on from a stage that has all its tables.
func (s *Search) endStage() error {
	ended := s.stage
	s.stage++
	switch ended {
	case stageWhole:
		s.takeRanking()
	case stageExtent:
		s.request.Query = s.request.Query.OfGroups(s.ranked)
	case stageContext:
		return s.closeRates()
	case stageChoose:
		return s.choose()
	case stageRank:
		return s.rank()
	default:
	}
	return nil
}

// Bytes estimates the memory of the search between its rounds.
func (s *Search) Bytes() int64 {
	bytes := s.bytes
	if s.exact != nil {
		bytes += s.exact.bytes()
	}
	if inner := s.inner(); inner != nil {
		bytes += inner.Bytes()
	}
	return bytes
}

// inner returns the search to which the stage leaves its rounds, or nil.
func (s *Search) inner() *Search {
	if s.earlier != nil {
		return s.earlier.search
	}
	return s.whole
}

// Reduce replaces Take if the table has exceeded the memory. It reports whether Next can continue with smaller ones.
func (s *Search) Reduce() bool {
	if inner := s.inner(); inner != nil {
		return inner.Reduce()
	}
	return (s.stage == stageRank || s.stage == stageNarrow) && s.exact.halveRound()
}

// Skip replaces Take if the table has exceeded a limit. It reports whether Next can continue without it, in which case
// the result has a warning.
func (s *Search) Skip() bool {
	if inner := s.inner(); inner != nil {
		return inner.Skip()
	}
	if s.stage != stageContext {
		return false
	}
	s.extent.context, s.warnings = 0, []string{warningNoContext}
	return true
}

// Known reports, after the first Take, whether the metric has any series.
func (s *Search) Known() bool { return s.known }

// Take receives the table of the last query of Next. The search owns it from then on.
func (s *Search) Take(t Table) error {
	s.read += t.SamplesRead
	s.known = s.known || t.SeriesKnown
	var err error
	switch s.stage {
	case stageWhole, stageEarlier:
		return s.inner().Take(t)
	case stageRank, stageNarrow:
		return s.exact.take(t)
	case stageExtent:
		s.extent.addWindows(t)
	case stageSamples:
		err = s.takeSamples(t)
	case stageContext:
		s.contexts = t.Groups
		_, err = samplesOf(t)
	case stageHolds:
		err = s.takeHolds(t)
	case stageBefore:
		s.earlier = newEarlier(s.request, s.awaitedGroups(), t)
	case stageChoose, stageDone:
		return errSearch
	}
	if err != nil {
		return err
	}
	return s.endStage()
}

func (e *extent) addWindows(t Table) {
	for _, g := range t.Groups {
		e.windows = e.windows.Hull(metric.Between(g.Cells[0].Start, g.Cells[len(g.Cells)-1].Start))
	}
}

// samplesOf returns the hull of the Samples of the table's timelines, or ErrNoDetail if a group has none.
func samplesOf(t Table) (metric.Interval, error) {
	all := metric.NoTime
	for i := range t.Groups {
		if t.Groups[i].Timeline == nil {
			return all, ErrNoDetail
		}
		all = all.Hull(t.Groups[i].Timeline.Samples)
	}
	return all, nil
}

func (s *Search) takeSamples(t Table) error {
	q := s.request.samplesQuery()
	s.kept = t.Groups
	s.extent.addWindows(t)
	if q.HasTimeline() {
		samples, err := samplesOf(t)
		if err != nil {
			return err
		}
		s.extent.rates = s.extent.rates.Hull(samples)
		s.extent.context = max(s.extent.context, q.contextOf(t.Groups, s.extent.rates))
	}
	s.bytes += q.groupsBytes(t.Groups)
	return nil
}

// closeRates ends stageContext.
func (s *Search) closeRates() error {
	q, contexts := s.request.samplesQuery(), s.contexts
	if !q.HasTimeline() {
		return nil
	}
	s.contexts = nil
	for i := range contexts {
		s.bytes += contexts[i].Timeline.bytes()
	}
	return q.closeRates(s.kept, contexts, s.extent.rates)
}

func (s *Search) takeHolds(t Table) error {
	q := s.request.holdsQuery()
	samples, err := samplesOf(t)
	if err != nil {
		return err
	}
	samples = samples.Hull(s.extent.holds)
	s.extent.holds = samples
	if !samples.IsEmpty() { // A last sample at the start of a window gives that window no time.
		last := max(samples.First(), samples.Last()-1)
		s.extent.windows = s.extent.windows.Hull(metric.Between(q.window.Start(samples.First()), q.window.Start(last)))
	}
	held, err := q.closeHolds(t.Groups, samples)
	s.kept = withHolds(s.kept, held)
	s.bytes += q.groupsBytes(held)
	return err
}

// withHolds returns the union of groups with samples and groups with the timelines of their values. All are ascending.
func withHolds(groups, held []Group) []Group {
	all := make([]Group, 0, max(len(groups), len(held)))
	for _, h := range held {
		for len(groups) > 0 && slices.Compare(groups[0].Tags, h.Tags) < 0 {
			all, groups = append(all, groups[0]), groups[1:]
		}
		g := Group{Tags: h.Tags}
		if len(groups) > 0 && slices.Equal(groups[0].Tags, h.Tags) {
			g, groups = groups[0], groups[1:]
		}
		g.Holds = h.Timeline
		all = append(all, g)
	}
	return append(all, groups...)
}

// takeRanking ends stageWhole.
func (s *Search) takeRanking() {
	whole := s.whole
	s.whole = nil
	for _, g := range whole.kept {
		s.ranked = append(s.ranked, slices.Clone(g.Tags))
	}
	s.truncated, s.warnings = whole.truncated, whole.warnings
	s.extent = whole.extent
	s.extent.windows = metric.NoTime
	s.bytes = int64(len(s.ranked)) * groupBytes
	if len(s.ranked) == 0 {
		s.stage = stageDone
	}
}

// choose selects the result's groups, unless that needs their quantiles, and starts the search for those.
func (s *Search) choose() error {
	_, byQuantile := s.request.Aggregations[0].Quantile()
	switch {
	case s.ranked != nil:
		s.kept = inOrderOf(s.ranked, s.kept)
	case s.request.Ranking == nil:
		s.limit()
	case byQuantile:
		return s.startQuantiles()
	default:
		if err := s.rank(); err != nil {
			return err
		}
	}
	s.stage = stageNarrow
	return s.startQuantiles()
}

// inOrderOf returns those of the ascending groups that have the given tags, in their order.
func inOrderOf(tags [][]string, groups []Group) []Group {
	ordered := make([]Group, 0, len(tags))
	for _, wanted := range tags {
		if g, found := findGroup(groups, wanted); found {
			ordered = append(ordered, g)
		}
	}
	return ordered
}

// findGroup returns that one of the ascending groups which has the given tags.
func findGroup(groups []Group, tags []string) (g Group, found bool) {
	i, found := slices.BinarySearchFunc(groups, tags, func(g Group, tags []string) int {
		return slices.Compare(g.Tags, tags)
	})
	if !found {
		return Group{}, false
	}
	return groups[i], true
}

// rank keeps the groups of the ranking, for a request without windows.
func (s *Search) rank() error {
	by := s.request
	by.Aggregations = by.Aggregations[:1]
	f := newFinisher(by)
	f.exact, f.resultGroups = s.exact, s.kept
	values := make([]Value, 0, len(s.kept))
	for r := newResultReader(f); r.NextGroup() && r.NextWindow(); {
		if r.err != nil {
			return r.err
		}
		values = append(values, r.Values[0])
	}
	s.kept = s.request.Ranking.rank(s.kept, values)
	s.limit()
	return nil
}

func (s *Search) limit() {
	if n := s.request.Limit; n > 0 && n < len(s.kept) {
		s.kept = s.kept[:n]
		s.truncated = true
	}
}

// startQuantiles starts the search for the exact quantiles of the kept groups, if the request has any.
func (s *Search) startQuantiles() (err error) {
	var wanted []Aggregation
	for _, f := range s.request.Aggregations {
		if _, is := f.Quantile(); is {
			wanted = append(wanted, f)
		}
	}
	if wanted != nil {
		s.exact, err = newQuantiles(s.request.Query, Table{Groups: s.kept}, wanted)
	}
	return err
}

var errSearch = fault.New(fault.Internal, "search_order",
	"internal error: search steps called out of order; please report it")

// Result returns the result once Next has returned more = false. It returns ErrOverflow for a value out of range, and
// ErrTooManyWindows or ErrTooManyCells if the windows without samples exceed the limits.
func (s *Search) Result() (Result, error) {
	if s.stage != stageDone {
		return Result{}, errSearch
	}
	f := newFinisher(s.request)
	f.exact = s.exact
	warnings := s.warnings
	if s.earlier != nil {
		f.before, warnings = s.earlier.values, append(warnings, s.earlier.warnings()...)
	}
	result, err := f.finish(s.kept, s.extent)
	result.SamplesRead, result.Truncated, result.Warnings = s.read, s.truncated, warnings
	return result, err
}
