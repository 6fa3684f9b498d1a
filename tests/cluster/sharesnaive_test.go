package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// call is an event. Some lack a customer or a plan.
type call struct {
	at    time.Time
	value float64
	tags  map[string]string
}

func anyOf[T any](r *rand.Rand, options ...T) T { return options[r.IntN(len(options))] }

func newCall(r *rand.Rand) call {
	unit := anyOf(r, time.Millisecond, time.Millisecond, time.Hour) // A third lie on the bounds of windows.
	return call{
		at:    signalsBegin.Add(time.Duration(r.Int64N(int64(signalDays * day)))).Truncate(unit),
		value: float64(anyOf(r, 500, 1+r.IntN(500), 1+r.IntN(1000))),
		tags: map[string]string{
			"app": anyOf(r, "web", "db"), "status": anyOf(r, "200", "200", "200", "404", "500", "503"),
			"customer": anyOf(r, "", "big", fmt.Sprint("c", r.IntN(25)), fmt.Sprint("c", r.IntN(25))),
			"plan":     anyOf(r, "", "free", "pro"),
		},
	}
}

// record returns the call as POST /metrics takes it, which keeps all events of one timestamp.
func (c call) record() map[string]any {
	tags := maps.Clone(c.tags)
	maps.DeleteFunc(tags, func(_, value string) bool { return value == "" })
	return map[string]any{"metric_name": "calls", "value": c.value, "timestamp": c.at, "tags": tags}
}

// callCondition is one or several parameters where, and what they mean.
type callCondition struct {
	texts []string
	holds func(call) bool
}

var (
	onValue = []callCondition{
		{[]string{"value>500"}, func(c call) bool { return c.value > 500 }},
		{[]string{"value>=500"}, func(c call) bool { return c.value >= 500 }},
		{[]string{"value<500"}, func(c call) bool { return c.value < 500 }},
		{[]string{"value<=500"}, func(c call) bool { return c.value <= 500 }},
		{[]string{"value==500"}, func(c call) bool { return c.value == 500 }},
		{[]string{"value!=500"}, func(c call) bool { return c.value != 500 }},
	}
	onStatus = []callCondition{
		{[]string{"status=~5.."}, func(c call) bool { return c.tags["status"] >= "500" }},
		{[]string{"status!~5.."}, func(c call) bool { return c.tags["status"] < "500" }},
		{[]string{"status=404", "status=500"}, func(c call) bool {
			return c.tags["status"] == "404" || c.tags["status"] == "500"
		}},
		{[]string{"status=999"}, func(call) bool { return false }},
	}
	onPlan = []callCondition{
		{[]string{"plan=pro"}, func(c call) bool { return c.tags["plan"] == "pro" }},
		{[]string{"plan!=pro"}, func(c call) bool { return c.tags["plan"] != "pro" }},
		{[]string{"plan!=pro", "plan!=free"}, func(c call) bool { return c.tags["plan"] == "" }},
	}
)

// shareQuery is a request for a share or a distinct count, independent of any interface.
type shareQuery struct {
	agg, by, fill string
	of            []string
	where         []callCondition
	from, until   time.Time // whole windows; until is exclusive
	window        time.Duration
	top, bottom   int
	withoutBig    bool // it selects all but one customer
	onlyWeb       bool // through the restricted token
	isPromQL      bool // which has no value for a range without samples
}

func (s *shares) newQuery() shareQuery {
	r := s.Rand
	q := shareQuery{
		agg: anyOf(r, "share", "share", "share_of_sum", "share_of_count", "count_distinct"),
		by:  anyOf(r, "", "app", "status", "plan", "customer"), window: anyOf(r, 0, time.Hour, 6*time.Hour, day),
		withoutBig: r.IntN(3) == 0, onlyWeb: r.IntN(4) == 0 && !s.hasOneToken,
	}
	first := r.IntN(signalDays)
	q.from, q.until = signalsBegin.AddDate(0, 0, first), signalsBegin.AddDate(0, 0, first+1+r.IntN(signalDays-first))
	for _, options := range [][]callCondition{onValue, onStatus, onPlan} {
		if r.IntN(3) == 0 {
			q.where = append(q.where, anyOf(r, options...))
		}
	}
	switch {
	case q.agg == "share" && len(q.where) == 0:
		q.where = append(q.where, anyOf(r, slices.Concat(onValue, onStatus)...))
	case q.agg == "count_distinct":
		q.of = anyOf(r, []string{"customer"}, []string{"customer", "plan"})
		q.by = anyOf(r, "", "app", "status")
	case q.agg != "share":
		q.by = cmp.Or(q.by, "customer")
	}
	if q.window > 0 {
		q.fill = anyOf(r, "", "", "null", "0", "previous")
	}
	if q.by != "" {
		*anyOf(r, &q.top, &q.bottom) = anyOf(r, 0, 1, 3)
	}
	return q
}

// parameters returns those of /aggregate as pairs of a name and a value, except for the metric and the range.
func (q shareQuery) parameters() (pairs [][2]string) {
	add := func(name, value string) {
		if value != "" && (value != "0" || name == "fill") && value != "0s" {
			pairs = append(pairs, [2]string{name, value})
		}
	}
	add("agg", q.agg)
	add("group_by", q.by)
	add("of", strings.Join(q.of, ","))
	add("window", fmt.Sprint(int(q.window.Seconds()), "s"))
	add("fill", q.fill)
	add("top", strconv.Itoa(q.top))
	add("bottom", strconv.Itoa(q.bottom))
	if q.withoutBig {
		add("not.customer", "big")
	}
	for _, c := range q.where {
		for _, text := range c.texts {
			add("where", text)
		}
	}
	return pairs
}

type shareCell struct {
	Group string
	Start int64
}

// shareValues are the values of a result that are not null.
type shareValues map[shareCell]float64

// startOf returns the start of the window of a time, in Unix seconds.
func (q shareQuery) startOf(at time.Time) int64 {
	if q.window == 0 {
		return 0
	}
	return at.Truncate(q.window).Unix()
}

func (q shareQuery) selects(c call) bool {
	return !c.at.Before(q.from) && c.at.Before(q.until) &&
		!(q.withoutBig && c.tags["customer"] == "big") && (!q.onlyWeb || c.tags["app"] == "web")
}

func (q shareQuery) passes(c call) bool {
	return !slices.ContainsFunc(q.where, func(one callCondition) bool { return !one.holds(c) })
}

// expected computes the result from the definitions in the manual.
func (q shareQuery) expected(calls []call) shareValues {
	byWindow, cells, groups := map[int64][]call{}, map[shareCell]bool{}, map[string]bool{}
	for _, c := range calls {
		if q.selects(c) && (q.agg == "share" || q.passes(c)) {
			byWindow[q.startOf(c.at)] = append(byWindow[q.startOf(c.at)], c)
			cells[shareCell{c.tags[q.by], q.startOf(c.at)}], groups[c.tags[q.by]] = true, true
		}
	}
	if q.by == "" && !q.isPromQL {
		groups[""] = true
		if q.window == 0 {
			cells[shareCell{}] = true
		}
	}
	for at := q.from; q.fill != "" && at.Before(q.until); at = at.Add(q.window) {
		for group := range groups {
			cells[shareCell{group, at.Unix()}] = true
		}
	}
	kept := q.ranked(slices.Sorted(maps.Keys(groups)), slices.Concat(slices.Collect(maps.Values(byWindow))...))
	values := shareValues{}
	for cell := range cells {
		if part, whole := q.fraction(cell.Group, byWindow[cell.Start]); whole > 0 && slices.Contains(kept, cell.Group) {
			values[cell] = part / whole
		}
	}
	return values
}

func (q shareQuery) ranked(groups []string, calls []call) []string {
	if q.top+q.bottom == 0 {
		return groups
	}
	rank := func(group string) float64 {
		part, whole := q.fraction(group, calls)
		return part / whole * float64(q.bottom-q.top)
	}
	slices.SortStableFunc(groups, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return groups[:min(len(groups), q.top+q.bottom)]
}

// fraction returns the value of a group in a window with these calls of all groups.
func (q shareQuery) fraction(group string, calls []call) (part, whole float64) {
	distinct := map[string]bool{}
	for _, c := range calls {
		isOwn, weight := c.tags[q.by] == group, 1.0
		if q.agg == "share_of_sum" {
			weight = c.value
		}
		if isOwn || q.agg != "share" {
			whole += weight
		}
		if !isOwn || !q.passes(c) {
			continue
		}
		part += weight
		var values []string
		for _, key := range q.of {
			values = append(values, c.tags[key])
		}
		if combination := strings.Join(values, "/"); strings.Trim(combination, "/") != "" {
			distinct[combination] = true
		}
	}
	if q.agg == "count_distinct" {
		return float64(len(distinct)), 1
	}
	return part, whole
}
