package aggregate

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Surroundings is where a Joiner finds what the tables of a range do not show of the samples outside it.
type Surroundings interface {
	// IsArchived reports whether the shards no longer have the samples of a time.
	IsArchived(at metric.Timestamp) bool
	// EachTable passes tables that together cover the range of q to take: those of the shards and of the archive.
	EachTable(q Query, take func(Table) error) error
	// SearchArchive passes the archive's tables of a query to take, newer ones first. It may get the query again in
	// between, and ends as soon as that is not needed.
	SearchArchive(query func() (q Query, needed bool), take func(Table) error) error
}

// FindLeads finds the steps and the held values that lead into the range. It follows all calls of Add.
func (j *Joiner) FindLeads(in Surroundings) error {
	q := &j.builder.query
	if active, needed := j.activeQuery(); needed && in.IsArchived(q.ActiveFrom()) {
		if err := in.EachTable(active, j.addActive); err != nil {
			return err
		}
	}
	if q.HasHolds() {
		if err := j.findLater(in); err != nil {
			return err
		}
	}
	return in.SearchArchive(j.leadQuery, j.addLeads)
}

// FindNeighbours finds the steps out of the range, and those across all of it, for a query that HasNeighbours. It
// follows FindLeads.
func (j *Joiner) FindNeighbours(in Surroundings) error {
	if err := j.findLater(in); err != nil {
		return err
	}
	if err := in.SearchArchive(j.gapQuery, j.addLeads); err != nil {
		return err
	}
	for next, needed := j.nextQuery(); needed; next, needed = j.nextQuery() {
		if err := in.EachTable(next, j.addNext); err != nil {
			return err
		}
	}
	return nil
}

// findLater finds the series that continue after a range that ends in the archive.
func (j *Joiner) findLater(in Surroundings) error {
	if later, needed := j.laterQuery(); needed && in.IsArchived(j.builder.query.span.To()) {
		return in.EachTable(later, j.addLater)
	}
	return nil
}

// newestEdges returns q for the newest sample of each series, as an edge. With DetailHolds that may be a stale marker.
func (q Query) newestEdges(detail Detail) Query {
	q.groupBy, q.listed, q.detail = nil, nil, detail|DetailNewest|DetailEdges
	return q
}

// leadsQuery returns the query for the leads of all series.
func (j *Joiner) leadsQuery() Query {
	if q := j.builder.query; q.HasHolds() {
		return q.Earlier().newestEdges(DetailHolds)
	}
	return j.builder.query.Earlier().newestEdges(DetailEnds)
}

// leadQuery returns the query for the leads that are still missing, or false if none is needed. It is not for leads
// that activeQuery finds.
func (j *Joiner) leadQuery() (Query, bool) {
	return j.leadQueryFor(j.isSampled)
}

// gapQuery is leadQuery for the counters without a sample in the range, which only a rate needs.
func (j *Joiner) gapQuery() (Query, bool) {
	_, mayContinue := j.builder.query.Later()
	return j.leadQueryFor(func(s *joined) bool {
		return !j.isSampled(s) && (mayContinue || !s.IsEmpty) && j.isInResult(s.Series)
	})
}

// isInResult reports whether the group of a series has a sample in the range, or needs none.
func (j *Joiner) isInResult(series metric.Series) bool {
	tags := make([]string, len(j.builder.query.groupBy))
	for i, key := range j.builder.query.groupBy {
		tags[i], _ = series.Tags().Get(key)
	}
	key := groupKey(tags)
	if q := &j.builder.query; q.keepsCrossed {
		return !q.omits(key)
	}
	g := j.builder.groups[key]
	return g != nil && len(g.cells) > 0
}

func (j *Joiner) leadQueryFor(needs func(*joined) bool) (Query, bool) {
	if q := j.builder.query; !q.NeedsLead() || q.HasHolds() {
		return Query{}, false
	}
	lacking := slices.DeleteFunc(slices.Clone(j.order), func(s *joined) bool { return s.led || !needs(s) })
	if len(lacking) == 0 {
		return Query{}, false
	}
	// Leads of other series are ignored, so any wider selection is right, too.
	return j.leadsQuery().narrowedBy(commonTags(lacking)), true
}

// commonTags returns a matcher for each tag key that all series have, with their values.
func commonTags(series []*joined) (matchers []metric.Matcher) {
	first := series[0].Series.Tags()
	for i := range first.Len() {
		key, values := first.At(i).Key, map[string]bool{}
		for _, s := range series {
			value, _ := s.Series.Tags().Get(key)
			values[value] = true
		}
		matchers = appendAnyOf(matchers, key, values)
	}
	return matchers
}

// addLeads takes a table of leadQuery or gapQuery, for any part of its range.
func (j *Joiner) addLeads(t Table) error {
	for _, e := range t.Edges {
		lead := e.Last
		if e.Holding != nil {
			lead = e.Holding.newest()
		}
		if s := j.series[e.Series.Key()]; s != nil && (!s.led || lead.At >= s.lead.At) {
			s.lead, s.led = lead, true
		}
	}
	return nil
}

// activeQuery returns the query for the leads from Query.ActiveFrom on, which count even if their series has no later
// sample. It returns false if there are none. No table that the joiner gets may then have had leads.
func (j *Joiner) activeQuery() (Query, bool) {
	q := j.builder.query
	if !q.HasHolds() || q.ActiveFrom() == q.span.From() {
		return Query{}, false
	}
	leads := j.leadsQuery()
	leads.span, _ = leads.span.Since(q.ActiveFrom())
	return leads, true
}

// addActive takes a table of activeQuery, for any part of its range.
func (j *Joiner) addActive(t Table) error {
	for _, e := range t.Edges {
		j.seriesOf(Edge{Series: e.Series, Holding: new(noHolding)})
	}
	return cmp.Or(j.builder.err, j.addLeads(t))
}

// laterQuery returns the query for the series that have samples after the range, or false if they do not matter. It is
// needless if the last table has had such edges; see Holding.Continues and Sequel.
func (j *Joiner) laterQuery() (Query, bool) {
	q, needed := j.builder.query.Later()
	if j.builder.query.HasHolds() { // The joiner has all series that can count.
		if len(j.order) == 0 {
			return Query{}, false
		}
		q = q.narrowedBy(commonTags(j.order))
	}
	return q.newestEdges(DetailEnds), needed
}

// addLater takes a table of laterQuery, for any part of its range.
func (j *Joiner) addLater(t Table) error {
	for _, e := range t.Edges {
		switch q := &j.builder.query; {
		case q.HasHolds():
			if j.series[e.Series.Key()] != nil {
				s, _ := j.seriesOf(Edge{Series: e.Series, Holding: new(noHolding)})
				s.Holding.Continues = true
			}
		case !e.Series.Tags().IsDelta() && j.isInResult(e.Series):
			if s, _ := j.seriesOf(Edge{Series: e.Series, IsEmpty: true}); !s.Continues {
				s.AddLater(q, e.Last)
			}
		}
	}
	return j.builder.err
}

// nextQuery returns a query for a time after the range, in which counters may have their next sample, or a stale marker
// that ends their tail. Each call covers a longer time than the last, until it returns false.
func (j *Joiner) nextQuery() (Query, bool) {
	const spanMin, growth = metric.Timestamp(3600 * microsPerSecond), 8
	q, needed := j.builder.query.Later()
	if !needed || !j.builder.query.HasNeighbours() {
		return Query{}, false
	}
	lacking := slices.DeleteFunc(slices.Clone(j.order), func(s *joined) bool { return !j.lacksSequel(s) })
	if len(lacking) == 0 {
		return Query{}, false
	}
	from := j.searched + 1
	j.searched = min(j.searched+max(spanMin, growth*(from-q.span.From())), metric.TimestampMax)
	q.span = calendar.Between(from, j.searched)
	q.hold.Now = min(q.hold.Now, j.searched) // so that this query has no later samples itself
	q.groupBy, q.listed, q.detail = nil, nil, rateDetails&^DetailLead|DetailEdges
	return q.narrowedBy(commonTags(lacking)), true
}

// lacksSequel reports whether the time that nextQuery has not reached yet may change the rate of a series.
func (j *Joiner) lacksSequel(s *joined) bool {
	e, now := s.withLead(), j.builder.query.hold.Now
	switch {
	case e.IsEmpty || s.hasSequel || s.Series.Tags().IsDelta():
		return false
	case e.Continues:
		return j.searched < e.Next.At
	case s.endsEmpty: // Its shard has found no earlier sample, and so has not searched for a later one.
		return j.searched < metric.TimestampMax
	}
	return j.searched < now && e.tail().isAlive(now)
}

// addNext takes a table of nextQuery, for any part of its range.
func (j *Joiner) addNext(t Table) error {
	for _, e := range t.Edges {
		if s := j.series[e.Series.Key()]; s != nil {
			e.Next, e.Continues = e.First, !e.IsEmpty
			s.merge(e.Sequel)
		}
	}
	return nil
}
