// Package oracle computes the results of queries in exact arithmetic, and reads the same results through the public
// interfaces of a node. It shares no code with the product.
package oracle

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"
)

// Kind is a kind of data, and the name of the metric that holds it.
type Kind string

// The kinds of data.
const (
	Gauge   Kind = "temperature"
	Counter Kind = "requests_total"
	Events  Kind = "orders"
	Deltas  Kind = "errors_total"
)

// Kinds lists all kinds of data.
var Kinds = []Kind{Gauge, Counter, Events, Deltas}

// Sample is a value of the series of one host.
type Sample struct {
	Host  string
	At    time.Time
	Value float64
	ID    string // of an event, or ""
}

// Model holds the samples that a cluster has acknowledged, by time.
type Model map[Kind][]Sample

// Add adds samples, also to others of their timestamp.
func (m Model) Add(kind Kind, samples []Sample) {
	m[kind] = append(m[kind], samples...)
	slices.SortStableFunc(m[kind], func(a, b Sample) int { return a.At.Compare(b.At) })
}

// Replace puts samples in the place of all that have their series and timestamp.
func (m Model) Replace(kind Kind, samples []Sample) {
	for _, s := range samples {
		m[kind] = slices.DeleteFunc(m[kind], func(old Sample) bool { return old.Host == s.Host && old.At.Equal(s.At) })
	}
	m.Add(kind, samples)
}

// Query is an aggregation, independent of any interface.
type Query struct {
	Kind        Kind
	Function    string        // count, sum, avg, min, max or increase; or one of DifferencesOverTime
	From, Until time.Time     // whole seconds; Until is exclusive
	Window      string        // 1d, 1w, 1mo, or "" for the whole range
	Offset      time.Duration // of the windows, to a local time that is never skipped or repeated
	Zone        *time.Location
	Host        string // "" selects all
	ByHost      bool
}

// window returns the calendar window of a time.
func (q Query) window(at time.Time) (start, end time.Time) {
	_, ahead := at.In(q.Zone).Zone()
	date := at.UTC().Add(time.Duration(ahead)*time.Second - q.Offset)
	year, month, day := date.Date()
	startOf := func(month time.Month, day int) time.Time {
		return time.Date(year, month, day, 0, 0, int(q.Offset.Seconds()), 0, q.Zone)
	}
	switch q.Window {
	case "1d":
		return startOf(month, day), startOf(month, day+1)
	case "1w":
		day -= (int(date.Weekday()) + 6) % 7
		return startOf(month, day), startOf(month, day+7)
	case "1mo":
		return startOf(month, 1), startOf(month+1, 1)
	}
	return q.From, q.Until
}

// Cell identifies one number of a result.
type Cell struct {
	Host  string // "" without grouping
	Start int64  // of the window or the range, in Unix seconds
}

func (q Query) cell(host string, start time.Time) Cell {
	if !q.ByHost {
		host = ""
	}
	return Cell{host, start.Unix()}
}

// Result is what an interface returned.
type Result map[Cell]float64

// terms returns the numbers that each cell of a query aggregates.
func (m Model) terms(q Query) map[Cell][]float64 {
	cells := map[Cell][]float64{}
	last := map[string]float64{}
	for _, s := range m[q.Kind] {
		term := s.Value
		if q.Kind == Counter && q.Function == "increase" {
			if before, known := last[s.Host]; !known {
				term = 0
			} else if s.Value >= before {
				term -= before
			}
			last[s.Host] = s.Value
		}
		if !s.At.Before(q.From) && s.At.Before(q.Until) && (q.Host == "" || q.Host == s.Host) {
			start, _ := q.window(s.At)
			cell := q.cell(s.Host, start)
			cells[cell] = append(cells[cell], term)
		}
	}
	return cells
}

// aggregate returns the correctly rounded result, and the error that the product's guarantee allows.
func aggregate(function string, terms []float64) (value, tolerance float64) {
	switch function {
	case "count":
		return float64(len(terms)), 0
	case "min":
		return slices.Min(terms), 0
	case "max":
		return slices.Max(terms), 0
	}
	var sum big.Rat
	integers := true
	for _, term := range terms {
		sum.Add(&sum, new(big.Rat).SetFloat64(term))
		tolerance += 1e-15 * math.Abs(term)
		integers = integers && term == math.Trunc(term)
	}
	if function == "avg" {
		sum.Quo(&sum, big.NewRat(int64(len(terms)), 1))
		tolerance /= float64(len(terms))
	} else if integers {
		tolerance = 0
	}
	value, _ = sum.Float64()
	return value, tolerance
}

// Differences describes each cell in which a result is wrong, missing or invented.
func (m Model) Differences(q Query, got Result) (differences []string) {
	cells := m.terms(q)
	for cell, terms := range cells {
		want, tolerance := aggregate(q.Function, terms)
		if value, ok := got[cell]; !ok {
			differences = append(differences, fmt.Sprintf("%v is missing, want %v", cell, want))
		} else if math.IsNaN(value) || math.Abs(value-want) > tolerance {
			differences = append(differences, fmt.Sprintf("%v is %v, want %v", cell, value, want))
		}
	}
	for cell, value := range got {
		if cells[cell] == nil && (q.Function != "count" || value != 0) {
			differences = append(differences, fmt.Sprintf("%v is %v, but has no samples", cell, value))
		}
	}
	slices.Sort(differences)
	return differences
}
