// Package scrape generates what Prometheus sends by remote write: many metrics of few series each, every target at its
// own millisecond, in requests of 2,000 samples.
//
// A Shape describes the data, and Shapes lists those that are measured. Shape.New returns a Load, which yields its
// requests in order. Load.Checks returns PromQL queries with their exact results, which are computed from the seed.
// Pods does the same for millions of series.
package scrape

import "time"

const (
	podsAnApp   = 10    // series of each metric
	requestSize = 2_000 // samples of a request
)

// Shape is a kind of data.
type Shape struct {
	Name, Title string
	// Apps have ten pods each, the targets, and Metrics of their own.
	Apps, Metrics int
	// Interval is the time between two scrapes of a target, of which there are Times.
	Interval time.Duration
	Times    int
	// Speed is how many times faster than real time it is sent.
	Speed float64
	// Jitter is how much earlier or later than planned a scrape may be.
	Jitter time.Duration
	// Every is the number of scrapes from one sample of a series to the next; 0 means every scrape.
	Every int
	// Kinds are those of the metrics, in turn.
	Kinds []Kind
	// Dashboards runs dashboard queries before and after a restart. ByDay runs queries by day over the whole span.
	Dashboards, ByDay bool
	// Memory is what each system may have, such as 512m; empty: no limit.
	Memory string
	// Three selects three nodes instead of one.
	Three bool
}

var (
	// kubernetes is the mix of Kubernetes' metrics.
	kubernetes     = []Kind{Counter, Seconds, Gauge, Counter, Bytes, Constant, Counter, Bucket, Gauge, Constant}
	mostlyConstant = []Kind{
		Constant, Constant, Constant, Constant, Gauge, Constant, Constant, Constant, Constant, Counter,
	}
)

const scrapeInterval = 15 * time.Second

// Shapes are measured in this order.
var Shapes = []Shape{
	{
		Name:     "pace",
		Title:    "Kubernetes in real time",
		Apps:     20,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    720,
		Speed:    60,
		Kinds:    kubernetes,
	},
	{
		Name:     "jitter",
		Title:    "scrapes with 8 ms jitter",
		Apps:     5,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    240,
		Speed:    120,
		Jitter:   8 * time.Millisecond,
		Kinds:    kubernetes,
	},
	{
		Name:     "precise",
		Title:    "values of full precision",
		Apps:     5,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    240,
		Speed:    120,
		Kinds:    []Kind{Precise},
	},
	{
		Name:     "big",
		Title:    "counters over 1e12",
		Apps:     5,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    240,
		Speed:    120,
		Kinds:    []Kind{Big},
	},
	{
		Name:     "constant",
		Title:    "mostly constant",
		Apps:     5,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    240,
		Speed:    120,
		Kinds:    mostlyConstant,
	},
	{
		Name:     "sparse",
		Title:    "each series in one scrape of 25",
		Apps:     20,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    1_000,
		Speed:    500,
		Every:    25,
		Kinds:    kubernetes,
	},
	{Name: "year", Title: "a year by the hour", Apps: 1, Metrics: 20, Interval: time.Hour, Times: 365 *
		24, Speed: 1e6, Kinds: kubernetes, ByDay: true},
	{
		Name:       "dashboards",
		Title:      "eight dashboards",
		Apps:       20,
		Metrics:    100,
		Interval:   scrapeInterval,
		Times:      480,
		Speed:      60,
		Kinds:      kubernetes,
		Dashboards: true,
	},
	{
		Name:     "small",
		Title:    "a container of 512 MiB",
		Apps:     20,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    480,
		Speed:    60,
		Kinds:    kubernetes,
		Memory:   "512m",
	},
	{
		Name:     "three",
		Title:    "three nodes, together",
		Apps:     20,
		Metrics:  100,
		Interval: scrapeInterval,
		Times:    480,
		Speed:    60,
		Kinds:    kubernetes,
		Three:    true,
	},
}

// Span is the time that the samples cover.
func (s Shape) Span() time.Duration { return s.Interval * time.Duration(s.Times) }

// Scaled returns the shape with so many times the metrics.
func (s Shape) Scaled(factor float64) Shape {
	if apps := factor * float64(s.Apps); apps >= 1 {
		s.Apps = int(apps)
	} else {
		s.Apps, s.Metrics = 1, max(1, int(apps*float64(s.Metrics)))
	}
	return s
}
