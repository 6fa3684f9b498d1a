// Package running describes the queries that nodes serve: the running ones, and the cost of recent ones.
package running

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Limits on the retained history.
const (
	// SlowestMax bounds the finished queries that a Report lists individually.
	SlowestMax = 20
	// TotalsMax bounds the totals of a Report. A Recent tracks up to twice as many, then evicts the half with the least
	// total time.
	TotalsMax = 200
	// TextBytesMax bounds the text of a query.
	TextBytesMax = 1024
)

// Query is a client's query, running or finished.
type Query struct {
	ID          string // of the client's request; clients may choose it, so it is not always unique
	Node        string // that received the request
	Route       string // such as /aggregate
	Caller      string // the name of the client's token
	Text        string // identifies the query's kind, as the client wrote it; at most TextBytesMax
	Span        string // the time range, as the client wrote it
	Started     time.Time
	Took        time.Duration // so far, if it is running
	SamplesRead int64         // raw samples, excluding rollups; 0 if running or failed
	Code        string        // of the error that it ended with, or ""
}

// Total sums up the queries of one kind: those with equal Route, Text and Caller.
type Total struct {
	Route, Text   string
	Caller        string
	Count         int64
	Took, Slowest time.Duration
	SamplesRead   int64
}

// Report describes the queries of one or more nodes.
type Report struct {
	Running []Query // longest first
	Slowest []Query // of the recent ones, at most SlowestMax, slowest first
	Totals  []Total // of the recent ones, at most TotalsMax, most time first
}

// Merge returns the report of several nodes.
func Merge(reports ...Report) (all Report) {
	totals := totals{}
	for _, r := range reports {
		all.Running = append(all.Running, r.Running...)
		all.Slowest = append(all.Slowest, r.Slowest...)
		for _, t := range r.Totals {
			totals.add(t)
		}
	}
	slices.SortFunc(all.Running, slowerFirst)
	slices.SortFunc(all.Slowest, slowerFirst)
	all.Slowest = all.Slowest[:min(len(all.Slowest), SlowestMax)]
	for _, t := range totals {
		all.Totals = append(all.Totals, *t)
	}
	slices.SortFunc(all.Totals, func(a, b Total) int {
		return cmp.Or(cmp.Compare(b.Took, a.Took), strings.Compare(a.Route, b.Route), strings.Compare(a.Text, b.Text),
			strings.Compare(a.Caller, b.Caller))
	})
	all.Totals = all.Totals[:min(len(all.Totals), TotalsMax)]
	return all
}

// RedactedFor returns the report with the text, range and caller of other callers' queries removed. Their totals are
// summed by route.
func (r Report) RedactedFor(caller string) Report {
	hide := func(queries []Query) []Query {
		seen := slices.Clone(queries)
		for i := range seen {
			if q := &seen[i]; q.Caller != caller {
				q.Text, q.Span, q.Caller = "", "", ""
			}
		}
		return seen
	}
	seen := Report{Running: hide(r.Running), Slowest: hide(r.Slowest), Totals: slices.Clone(r.Totals)}
	for i := range seen.Totals {
		if t := &seen.Totals[i]; t.Caller != caller {
			t.Text, t.Caller = "", ""
		}
	}
	return Merge(seen)
}

func slowerFirst(a, b Query) int {
	return cmp.Or(cmp.Compare(b.Took, a.Took), a.Started.Compare(b.Started), strings.Compare(a.ID, b.ID))
}

// kind identifies a Total.
type kind struct{ route, text, caller string }

type totals map[kind]*Total

func (m totals) add(t Total) {
	sum, known := m[kind{t.Route, t.Text, t.Caller}]
	if !known {
		first := t // so that only new kinds take memory
		m[kind{t.Route, t.Text, t.Caller}] = &first
		return
	}
	sum.Count += t.Count
	sum.Took += t.Took
	sum.Slowest = max(sum.Slowest, t.Slowest)
	sum.SamplesRead += t.SamplesRead
}

// evict removes all but the TotalsMax kinds with the most total time. Evicting one at a time would need a search for
// each new kind of query.
func (m totals) evict() {
	kinds := slices.SortedFunc(maps.Keys(m), func(a, b kind) int { return cmp.Compare(m[b].Took, m[a].Took) })
	for _, k := range kinds[TotalsMax:] {
		delete(m, k)
	}
}

// Recent records the cost of finished queries in bounded memory. It is not safe for concurrent use.
type Recent struct {
	slowest []Query // slowest first
	totals  totals
}

// Add records a finished query.
func (r *Recent) Add(q Query) {
	if len(r.slowest) < SlowestMax || q.Took > r.slowest[len(r.slowest)-1].Took {
		at, _ := slices.BinarySearchFunc(r.slowest, q, slowerFirst)
		r.slowest = slices.Insert(r.slowest, at, q)
		r.slowest = r.slowest[:min(len(r.slowest), SlowestMax)]
	}
	if r.totals == nil {
		r.totals = totals{}
	}
	r.totals.add(Total{
		Route: q.Route, Text: q.Text, Caller: q.Caller, Count: 1, Took: q.Took, Slowest: q.Took,
		SamplesRead: q.SamplesRead,
	})
	if len(r.totals) > 2*TotalsMax {
		r.totals.evict()
	}
}

// Report returns what was added, without running queries.
func (r *Recent) Report() Report {
	report := Report{Slowest: slices.Clone(r.slowest)}
	for _, t := range r.totals {
		report.Totals = append(report.Totals, *t)
	}
	return report
}
