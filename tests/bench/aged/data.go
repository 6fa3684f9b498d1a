// Package aged generates what a store holds after a year, and queries over it with their right results.
package aged

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

const (
	day = 24 * time.Hour
	// Span is the default age of the oldest samples.
	Span = 365 * day
	// ShortestSpan is the least span of which a tenth has an archived day.
	ShortestSpan = 30 * day
)

// The metrics, all counters. The figures are those of scale 1, which changes the ones with a star.
const (
	// Steady has 24 series with three decimals, every 15* seconds.
	Steady = "node_cpu_seconds_total"
	// Wide has 180 series with nine decimals, every 30 seconds of the last 30 archived days. Its files exceed the
	// smallest ARCHIVE_CACHE.
	Wide = "container_cpu_seconds_total"
	// Churn has 600* pods in ten namespaces, each replaced after two days, every 30 minutes.
	Churn = "requests_total"
	// Orders has four series that are sent as deltas, every 60* seconds.
	Orders = "orders_total"
)

// Data is a history that ends now.
type Data struct {
	begin, end time.Time
	// Boundary is the day before which samples are only in the archive, if ARCHIVE_KEEP_LOCAL is a day.
	Boundary time.Time
	series   map[string][]*series // by metric
	random   *rand.Rand
}

// series is a counter whose samples can be computed in any order. Times are in milliseconds.
type series struct {
	labels          labels.Labels
	first, interval int64
	count           int
	seed            uint64
	growth          uint64  // on average, in each interval
	unit            float64 // divides the values
}

func (s *series) at(i int) int64 { return s.first + int64(i)*s.interval }

// from returns the number of samples before a time.
func (s *series) from(at int64) int {
	return min(s.count, max(0, int((at-s.first+s.interval-1)/s.interval)))
}

func (s *series) value(i int) float64 {
	if i < 0 {
		return 0
	}
	return float64(uint64(i)*s.growth+rand.NewPCG(s.seed, uint64(i)).Uint64()%s.growth) / s.unit
}

// New returns the history of a span before now.
func New(seed uint64, now time.Time, span time.Duration, scale float64) *Data {
	d := newData(seed, now, span)
	scaled := func(interval time.Duration) time.Duration { return time.Duration(float64(interval) / scale) }
	for i := range 24 {
		d.add(Steady, series{growth: 1000, unit: 1e3}, d.begin, d.end, scaled(15*time.Second), "cpu", strconv.Itoa(i))
	}
	for i := range 180 {
		d.add(Wide, series{growth: 1e9, unit: 1e9}, d.Boundary.Add(-30*day), d.Boundary, 30*time.Second,
			"pod", strconv.Itoa(i))
	}
	const life = 2 * day
	pods := max(10, int(600*scale))
	for i := range pods {
		newest := d.end.Add(-45*time.Minute - life/time.Duration(pods)*time.Duration(i)) // one in the last hour
		for from := newest; from.After(d.begin); from = from.Add(-life) {
			d.add(Churn, series{growth: 500, unit: 1}, from, from.Add(life), 30*time.Minute,
				"namespace", "team-"+strconv.Itoa(i%10), "pod", "web-"+strconv.FormatUint(d.random.Uint64(), 36))
		}
	}
	d.addOrders(4, scaled(time.Minute))
	return d
}

// NewDeltas returns the day before now of 100 series of Orders, every 15 seconds.
func NewDeltas(seed uint64, now time.Time) *Data {
	d := newData(seed, now, day)
	d.addOrders(100, 15*time.Second)
	return d
}

func newData(seed uint64, now time.Time, span time.Duration) *Data {
	end := now.UTC().Truncate(time.Minute)
	return &Data{
		begin: end.Add(-span), end: end, Boundary: end.Truncate(day).Add(-day),
		series: map[string][]*series{}, random: rand.New(rand.NewPCG(seed, 0)),
	}
}

func (d *Data) addOrders(count int, interval time.Duration) {
	for i := range count {
		d.add(Orders, series{growth: 50, unit: 1}, d.begin, d.end, interval, "shop", strconv.Itoa(i))
	}
}

// add adds a series with samples between two times, at its own offset from whole seconds.
func (d *Data) add(name string, s series, from, to time.Time, interval time.Duration, tags ...string) {
	s.labels = labels.FromStrings(append(tags, "__name__", name)...)
	s.first = max(from.UnixMilli(), d.begin.UnixMilli()) + 1 + d.random.Int64N(900)
	s.interval = max(1, int64(interval.Seconds())) * 1000
	s.count = int((min(to.UnixMilli(), d.end.UnixMilli())-s.first)/s.interval) + 1
	s.seed = d.random.Uint64()
	d.series[name] = append(d.series[name], &s)
}

// Samples returns the number of samples of a metric.
func (d *Data) Samples(name string) (count int) {
	for _, s := range d.series[name] {
		count += s.count
	}
	return count
}
