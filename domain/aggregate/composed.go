package aggregate

import (
	"cmp"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// composition has what shares and distinct counts need besides the partials of their groups. They have no partials of
// their own: the gateway composes them from further plain queries, which nodes of any release can serve.
type composition struct {
	tallies map[string][]tally           // by group, ascending by start
	totals  map[metric.Timestamp]Partial // of all groups, by the start of the window
}

func newComposition() *composition {
	return &composition{tallies: map[string][]tally{}, totals: map[metric.Timestamp]Partial{}}
}

// tally has what those queries have counted in one window of a group.
type tally struct {
	start    metric.Timestamp
	failing  uint64 // selected samples that fail a condition
	distinct uint64 // values of the tags Request.Of
}

// readComposed reads what shares and distinct counts need. The kept groups must still be ascending.
func (c *computation) readComposed() error {
	req := &c.request
	if !req.isComposed() {
		return nil
	}
	hasDistinct := c.composed != nil // from readSamplesAndDistinct
	if !hasDistinct {
		c.composed = newComposition()
	}
	if req.Has(ShareOfCount) || req.Has(ShareOfSum) {
		if err := c.readTotals(); err != nil {
			return err
		}
	}
	if req.Has(CountDistinct) && !hasDistinct {
		if err := c.readDistinct(req.Query.span); err != nil {
			return c.advise(err, distinctAdvice)
		}
	}
	if req.Has(Share) {
		return c.readFailing()
	}
	return nil
}

// readTotals merges the windows of all groups, before a ranking or a limit omits any.
func (c *computation) readTotals() error {
	groups := c.kept
	if c.ranked != nil { // Only the ranked groups were read.
		q := c.unranked.withDetail(0)
		q.groupBy = nil
		t, err := c.read(q)
		if err != nil {
			return err
		}
		groups = t.Groups
	}
	totals := c.composed.totals
	for _, g := range groups {
		for _, cell := range g.Cells {
			total := totals[cell.Start]
			cell.Partial.more = nil
			total.Merge(cell.Partial)
			totals[cell.Start] = total
		}
	}
	return c.hold(int64(len(totals)) * cellBytes)
}

// readFailing counts the selected samples that fail a condition, and adds the groups in which none passes. Dividing by
// a count of all would be simpler, but samples that arrive between the two reads would all seem to fail.
func (c *computation) readFailing() error {
	queries, err := c.request.failingQueries(c.unranked)
	if err != nil {
		return err
	}
	if counted := c.failing; counted != nil { // It stands for the first query.
		queries, c.failing = queries[1:], nil
		if err := c.takeFailing(*counted); err != nil {
			return err
		}
		c.bytes -= c.unranked.Failing().groupsBytes(counted.Groups)
	}
	for _, q := range queries {
		if c.ranked != nil {
			q = q.OfGroups(c.ranked)
		}
		t, err := c.read(q)
		if err != nil {
			return err
		}
		if err := c.takeFailing(t); err != nil {
			return err
		}
	}
	return nil
}

func (c *computation) takeFailing(t Table) error {
	c.extent.addWindows(t)
	var added []Group
	for _, g := range t.Groups {
		if _, isKept := findGroup(c.kept, g.Tags); !isKept {
			added = append(added, Group{Tags: slices.Clone(g.Tags)})
		}
		found := make([]tally, len(g.Cells))
		for i := range g.Cells {
			found[i] = tally{start: g.Cells[i].Start, failing: g.Cells[i].Partial.Count()}
		}
		if err := c.addTallies(g.Tags, found); err != nil {
			return err
		}
	}
	if len(added) > 0 {
		c.kept = append(c.kept, added...)
		slices.SortFunc(c.kept, func(a, b Group) int { return slices.Compare(a.Tags, b.Tags) })
	}
	return c.hold(int64(len(added)) * groupBytes)
}

// addTallies adds ascending tallies to those of a group.
func (c *computation) addTallies(tags []string, found []tally) error {
	key := groupKey(tags)
	bytes := int64(len(found)) * tallyBytes
	earlier, isKnown := c.composed.tallies[key]
	if !isKnown {
		c.composed.tallies[key] = found
		return c.hold(bytes + talliedGroupBytes + int64(len(key)))
	}
	all := slices.Concat(earlier, found)
	slices.SortFunc(all, func(a, b tally) int { return cmp.Compare(a.start, b.start) })
	c.composed.tallies[key] = all // evaluateComposed adds up those of one window
	return c.hold(bytes)
}

// hold charges memory that the computation keeps until its end.
func (c *computation) hold(bytes int64) error {
	c.bytes += bytes
	return c.request.Query.reserve(bytes)
}

// failingQueries returns disjoint queries for the selected samples that q omits: one for each condition, with the
// samples that fail it and pass those before it. The value counts as the last, so rollups serve all others. Its
// query comes first.
func (req *Request) failingQueries(q Query) (queries []Query, err error) {
	q = q.withDetail(0)
	if !q.where.IsZero() {
		queries = append(queries, q.Failing())
	}
	q.where = Where{}
	for i, m := range req.Conditions {
		m.Op = m.Op.Negated()
		failing, err := metric.NewSelection(append(slices.Clone(req.Conditions[:i]), m))
		if err != nil {
			return nil, err
		}
		if q.matchers, err = req.Selection.And(failing); err != nil {
			return nil, err
		}
		queries = append(queries, q)
	}
	return queries, nil
}

// evaluateComposed sets the shares and distinct counts of the window that begins at start.
func (r *ResultReader) evaluateComposed(start metric.Timestamp, hasSamples bool) {
	var own Partial
	if hasSamples {
		own = r.group.Cells[r.cell-1].Partial
	}
	var counted tally
	for ; len(r.tallied) > 0 && r.tallied[0].start == start; r.tallied = r.tallied[1:] {
		counted.failing += r.tallied[0].failing
		counted.distinct += r.tallied[0].distinct
	}
	r.failing = counted.failing
	total := r.composed.totals[start]
	for i, fn := range r.aggregations {
		switch fn {
		case CountDistinct:
			r.Values[i] = Value{Aggregation: fn, Number: float64(counted.distinct)}
		case Share:
			r.Values[i] = r.checked(quotient(fn, float64(own.Count()), float64(own.Count()+counted.failing)))
		case ShareOfCount:
			r.Values[i] = r.checked(quotient(fn, float64(own.Count()), float64(total.Count())))
		case ShareOfSum:
			r.Values[i] = r.checked(shareOfSum(&own, &total))
		default:
		}
	}
}

func shareOfSum(own, total *Partial) (Value, error) {
	part, errPart := own.Sum()
	whole, errWhole := total.Sum()
	if err := cmp.Or(errPart, errWhole); err != nil {
		return Value{Aggregation: ShareOfSum}, err
	}
	if math.Abs(whole) <= total.cancellationError() {
		whole = 0
	}
	return quotient(ShareOfSum, part, whole)
}

// cancellationError bounds what rounding leaves of a sum whose values cancel out, as 10.10, 20.20 and -30.30 do. In
// such a sum, the values of either sign make up half of Σ|v|.
func (p *Partial) cancellationError() float64 {
	const relativeError = 1e-15 // of Σ|v|, see Partial
	smallerExtreme := max(0, min(-p.min, p.max))
	return 2 * relativeError * smallerExtreme * float64(p.Count())
}

// quotient returns a share, which is null without a denominator.
func quotient(fn Aggregation, part, whole float64) (Value, error) {
	if whole == 0 {
		return Value{Aggregation: fn, Null: true}, nil
	}
	number, err := finite(part / whole)
	return Value{Aggregation: fn, Number: number}, err
}
