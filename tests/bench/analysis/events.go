package analysis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

// event is an order or a request. Its tags are numbers, and its value a whole number of units.
type event struct {
	micros int64
	tags   [3]int
	units  int
}

// tag describes one tag of events.
type tag struct {
	index        int // in event.tags
	key, prefix  string
	numbersLimit int // exceeds each number
}

func (t tag) value(number int) string { return t.prefix + strconv.Itoa(number) }

// events are the events of one metric, in the order of their times.
type events struct {
	period
	metric   string
	count    int
	unitsPer float64 // units in a value of 1
	at       func(i int) event
}

// eventQuery describes a query of events.
type eventQuery struct {
	name      string
	aggregate []string // parameters of /aggregate
	sql       string   // the aggregate function
	metricsQL string   // with the placeholders $series and $range

	by      *tag
	one     *tag           // selects one value of this tag, another in each turn
	zone    *time.Location // UTC: by day; another one: by local month
	top     int
	counted func(event) int // the number that the tally takes of an event; nil: its units
	reduce  func(*tally) float64
	// hasHistogram is set if reduce needs the histogram.
	hasHistogram bool
}

// tally has the numbers of one cell.
type tally struct {
	count, sum int
	histogram  []int // how often each number occurs
}

func countOf(t *tally) float64 { return float64(t.count) }

func meanOf(t *tally) float64 { return float64(t.sum) / float64(t.count) }

func distinctOf(t *tally) (distinct float64) {
	for _, count := range t.histogram {
		distinct += float64(min(count, 1))
	}
	return distinct
}

func (e *events) sumOf(t *tally) float64 { return float64(t.sum) / e.unitsPer }

// p95Of returns the least value that 95 % of the values do not exceed.
func (e *events) p95Of(t *tally) float64 {
	units := 0
	for seen := t.histogram[0]; 100*seen < 95*t.count; seen += t.histogram[units] {
		units++
	}
	return float64(units) / e.unitsPer
}

// topTen ranks the values of a tag by their sums.
func (e *events) topTen(by tag) eventQuery {
	return eventQuery{
		name: "top", aggregate: []string{"agg", "sum"}, sql: "sum(value)", by: &by, top: 10, reduce: e.sumOf,
		metricsQL: "topk(10, sum by (" + by.key + ") (sum_over_time($series[$range])))",
	}
}

// p95 has no MetricsQL, which lacks an exact quantile of the samples of several series.
func (e *events) p95(by tag) eventQuery {
	return eventQuery{
		name: "p95", aggregate: []string{"agg", "p95"}, sql: "quantile_disc(value, 0.95)",
		by: &by, reduce: e.p95Of, hasHistogram: true,
	}
}

// distinct counts the values of a tag.
func distinct(of tag) eventQuery {
	return eventQuery{
		name: "distinct", aggregate: []string{"agg", "count_distinct", "of", of.key},
		sql:       "count(DISTINCT " + of.key + ")",
		metricsQL: "count(count by (" + of.key + ") (count_over_time($series[$range])))",
		counted:   func(one event) int { return one.tags[of.index] }, reduce: distinctOf, hasHistogram: true,
	}
}

func (e *events) queries(all ...eventQuery) (queries []Query) {
	for _, q := range all {
		queries = append(queries, Query{Name: q.name, Turn: func(turn int) Request { return e.request(q, turn) }})
	}
	return queries
}

// eventTurn is a query with the parameters of one turn.
type eventTurn struct {
	eventQuery
	period
	windows  []window
	selected int // the number of the tag one
}

func (e *events) request(q eventQuery, turn int) Request {
	t := eventTurn{eventQuery: q, period: e.ofTurn(turn)}
	switch q.zone {
	case nil:
		t.windows = []window{{period: t.period}}
	case time.UTC:
		t.windows = t.days()
	default:
		t.windows = t.months(q.zone)
	}
	if q.one != nil {
		t.selected = e.at((e.count/2 + turn) % e.count).tags[q.one.index]
	}
	return Request{
		aggregate: t.parametersOf(e.metric), zone: q.zone, sql: t.statement(e.metric),
		promQL: t.rangeQueries(e.metric), want: e.compute(t),
	}
}

func (t eventTurn) parametersOf(metric string) []string {
	all := slices.Concat([]string{"metric", metric}, t.aggregate, t.parameters())
	if t.by != nil {
		all = append(all, "group_by", t.by.key)
	}
	if t.one != nil {
		all = append(all, "tag."+t.one.key, t.one.value(t.selected))
	}
	if t.top > 0 {
		all = append(all, "top", strconv.Itoa(t.top))
	}
	if t.zone == time.UTC {
		all = append(all, "window", "1d")
	} else if t.zone != nil {
		all = append(all, "window", "1mo", "timezone", t.zone.String())
	}
	return all
}

func (t eventTurn) statement(metric string) string {
	var columns string
	if t.by != nil {
		columns = t.by.key + " AS tag, "
	}
	if t.zone == time.UTC {
		columns += "date_trunc('day', time) AS start, "
	} else if t.zone != nil {
		columns += fmt.Sprintf("date_trunc('month', time AT TIME ZONE '%s') AS start, ", t.zone)
	}
	text := fmt.Sprintf("SELECT %s%s AS v FROM %s WHERE time >= '%s' AND time < '%s'",
		columns, t.sql, metric, t.from.Format(time.RFC3339), t.to.Format(time.RFC3339))
	if t.one != nil {
		text += fmt.Sprintf(" AND %s = '%s'", t.one.key, t.one.value(t.selected))
	}
	if columns != "" {
		text += " GROUP BY ALL"
	}
	if t.top > 0 {
		text += fmt.Sprint(" ORDER BY v DESC LIMIT ", t.top)
	}
	return text
}

// rangeQueries returns one query for adjacent windows of the same length.
func (t eventTurn) rangeQueries(series string) (all []rangeQuery) {
	if t.metricsQL == "" {
		return nil
	}
	if t.one != nil {
		series += fmt.Sprintf("{%s=%q}", t.one.key, t.one.value(t.selected))
	}
	for _, w := range t.windows {
		length := w.to.Sub(w.from)
		if len(all) == 0 || all[len(all)-1].step != length {
			text := strings.NewReplacer("$series", series, "$range", fmt.Sprint(int(length.Seconds()), "s")).
				Replace(t.metricsQL)
			all = append(all, rangeQuery{text: text, first: w.to.Add(-time.Millisecond), step: length})
		}
		last := &all[len(all)-1]
		last.windows = append(last.windows, w.name)
	}
	return all
}

// compute returns the right result, from whole numbers.
func (e *events) compute(t eventTurn) Result {
	result := Result{}
	for _, w := range t.windows {
		for number, cell := range e.tallies(t, w.period) {
			if cell.count == 0 {
				continue
			}
			name := Cell{Window: w.name}
			if t.by != nil {
				name.Tag = t.by.value(number)
			}
			result[name] = t.reduce(&cell)
		}
	}
	if t.top > 0 && len(result) > t.top {
		ranked := slices.SortedFunc(maps.Keys(result), func(a, b Cell) int { return cmp.Compare(result[b], result[a]) })
		for _, cell := range ranked[t.top:] {
			delete(result, cell)
		}
	}
	return result
}

// tallies returns the tally of each group in a period.
func (e *events) tallies(t eventTurn, within period) []tally {
	tallies := make([]tally, 1)
	if t.by != nil {
		tallies = make([]tally, t.by.numbersLimit)
	}
	for i, end := e.firstFrom(within.from), e.firstFrom(within.to); i < end; i++ {
		one := e.at(i)
		if t.one != nil && one.tags[t.one.index] != t.selected {
			continue
		}
		cell, number := &tallies[0], one.units
		if t.by != nil {
			cell = &tallies[one.tags[t.by.index]]
		}
		if t.counted != nil {
			number = t.counted(one)
		}
		cell.count++
		cell.sum += number
		if t.hasHistogram {
			cell.histogram = append(cell.histogram, make([]int, max(0, number+1-len(cell.histogram)))...)
			cell.histogram[number]++
		}
	}
	return tallies
}

// firstFrom returns the index of the first event that is not before a time.
func (e *events) firstFrom(at time.Time) int {
	return sort.Search(e.count, func(i int) bool { return e.at(i).micros >= at.UnixMicro() })
}
