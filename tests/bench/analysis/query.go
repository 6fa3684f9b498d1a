// Package analysis has the data of an analyst: orders, requests, replaced hosts and counters. It also has the queries
// of each dataset in the language of each system, and computes their results from the generated samples.
package analysis

import (
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// tolerance is the relative difference that a result may have. VictoriaMetrics keeps 12 digits.
	tolerance = 1e-9
)

// Dataset is generated samples with their queries.
type Dataset struct {
	Name    string
	Samples int
	End     time.Time // after the last sample
	Queries []Query

	// AppendLine appends sample i as line protocol, in milliseconds.
	AppendLine func(lines []byte, i int) []byte
	// WriteCSV is set instead for samples that are imported. CSVFormat names the columns for VictoriaMetrics.
	WriteCSV  func(io.Writer) error
	CSVFormat string
	// CreateTable stores the samples in plain DuckDB, unless it is empty. The variable csv names the file.
	CreateTable string
	// Arriving returns further samples of now as line protocol, which no query selects. It may be nil.
	Arriving func(now time.Time) string
}

// Query is a query that is repeated with other parameters in each turn.
type Query struct {
	Name   string
	IsPage bool // of the console
	Turn   func(turn int) Request
}

// Request is one turn of a query. It lacks the languages that cannot express the query.
type Request struct {
	aggregate []string       // parameters of /aggregate
	zone      *time.Location // of the windows
	sql       string         // with the columns v, and optionally tag and start
	promQL    []rangeQuery   // whose results are joined
	page      []pageRequest
	want      Result
}

// rangeQuery is a query in PromQL or MetricsQL.
type rangeQuery struct {
	text    string
	first   time.Time
	step    time.Duration
	windows []string // the name of each step's window
}

// pageRequest is a request of the console, with a part of the right response.
type pageRequest struct{ path, want string }

// Cell names one value of a result. A window is named by its local date.
type Cell struct{ Tag, Window string }

// Result has the values of a query.
type Result map[Cell]float64

// Check returns an error unless got is the right result.
func (r Request) Check(got Result) error {
	if len(got) != len(r.want) {
		return fmt.Errorf("the result has %d values, want %d: %.200s", len(got), len(r.want), fmt.Sprint(got))
	}
	for cell, want := range r.want {
		value, has := got[cell]
		if !has || !(math.Abs(value-want) <= tolerance*math.Abs(want)) {
			return fmt.Errorf("the value of %+v is %v, want %v", cell, value, want)
		}
	}
	return nil
}

// period is the time from one instant until before another.
type period struct{ from, to time.Time }

// ofTurn omits up to three days at each end, so that 16 turns have different ranges.
func (p period) ofTurn(turn int) period {
	return period{p.from.AddDate(0, 0, turn%4), p.to.AddDate(0, 0, -(turn / 4 % 4))}
}

// parameters returns the range for /aggregate, which includes both ends.
func (p period) parameters() []string {
	return []string{"from", p.from.Format(time.RFC3339), "to", p.to.Add(-time.Microsecond).Format(time.RFC3339Nano)}
}

// window is the part of a window that lies in a range.
type window struct {
	period
	name string
}

// days returns the UTC days of a period that begins at midnight.
func (p period) days() (all []window) {
	for from := p.from; from.Before(p.to); from = from.Add(day) {
		all = append(all, window{period{from, from.Add(day)}, from.Format(time.DateOnly)})
	}
	return all
}

// months returns the months of a period in a zone.
func (p period) months(zone *time.Location) (all []window) {
	for from := p.from; from.Before(p.to); from = all[len(all)-1].to {
		year, month, _ := from.In(zone).Date()
		start := time.Date(year, month, 1, 0, 0, 0, 0, zone)
		to := slices.MinFunc([]time.Time{start.AddDate(0, 1, 0), p.to}, time.Time.Compare)
		all = append(all, window{period{from, to}, start.Format(time.DateOnly)})
	}
	return all
}

// localZone returns the zone of local months.
func localZone() (*time.Location, error) { return time.LoadLocation("Europe/Rome") }
