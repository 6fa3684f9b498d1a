// Package webshop draws the requests to a shop, and reports them as each usual kind of metric does.
package webshop

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Kind is a way to report requests, and the name of the metric that results.
type Kind string

// The kinds.
const (
	Scraped     Kind = "scraped_total"  // a counter with a type
	OTLPSum     Kind = "sum_total"      // likewise
	OTLPDeltas  Kind = "deltas_total"   // the requests of each interval
	Telegraf    Kind = "nginx_requests" // a counter with neither type nor suffix
	RemoteWrite Kind = "remote_total"   // a counter without a type
	Events      Kind = "latency_ms"     // a sample for each request
)

// Kinds lists all kinds.
var Kinds = []Kind{Scraped, OTLPSum, OTLPDeltas, Telegraf, RemoteWrite, Events}

// Interval is the time between two reports. Each is in the last millisecond of its interval.
const Interval = 15 * time.Second

// Series are the tags of a request.
type Series struct{ Endpoint, Status string }

// The series. Most requests to the cart fail, and none to the search.
var (
	CartFailed = Series{"cart", "500"}
	CartOK     = Series{"cart", "200"}
	SearchOK   = Series{"search", "200"}

	allSeries = []Series{CartFailed, CartOK, SearchOK}
)

// Sample is a value of a series. That of a request is its latency.
type Sample struct {
	Series
	At    time.Time
	Value float64
}

// Service has the requests of some intervals.
type Service struct {
	Requests   []Sample // by time
	begin, end time.Time
}

// New draws the requests of the whole intervals within a duration before now.
func New(r *rand.Rand, now time.Time, length time.Duration) *Service {
	s := &Service{begin: now.Add(-length).Truncate(Interval), end: now.Truncate(Interval)}
	const gapMax = 600 // milliseconds
	for at := s.begin; at.Before(s.end); at = at.Add(time.Duration(1+r.IntN(gapMax)) * time.Millisecond) {
		series := []Series{CartFailed, CartFailed, CartFailed, CartFailed, CartOK, SearchOK, SearchOK}[r.IntN(7)]
		s.Requests = append(s.Requests, Sample{Series: series, At: at, Value: float64(1 + r.IntN(900))})
	}
	return s
}

// Between returns the samples of some series from one time until before another.
func Between(all []Sample, from, until time.Time, series ...Series) []Sample {
	return slices.DeleteFunc(slices.Clone(all), func(s Sample) bool {
		return s.At.Before(from) || !s.At.Before(until) || !slices.Contains(series, s.Series)
	})
}

// Count returns the number of requests of some series from one time until before another.
func (s *Service) Count(from, until time.Time, series ...Series) float64 {
	return float64(len(Between(s.Requests, from, until, series...)))
}

// Samples returns what a kind reports, in the order of time for each series.
func (s *Service) Samples(kind Kind) (samples []Sample) {
	if kind == Events {
		return s.Requests
	}
	for _, series := range allSeries {
		const earlierRequests = 1_000_000
		total := float64(earlierRequests)
		for at := s.begin; at.Before(s.end); at = at.Add(Interval) {
			if kind == OTLPDeltas {
				total = 0
			}
			total += s.Count(at, at.Add(Interval), series)
			samples = append(samples, Sample{Series: series, At: at.Add(Interval - time.Millisecond), Value: total})
		}
	}
	return samples
}
