// Package month is a month of monitoring data, and the queries that dashboards and SLOs run over it.
//
// data.go and values.go generate the series from a seed, load.go encodes them as remote writes, and queries.go lists
// the queries. The expected result of each comes from the generator: in PromQL from Prometheus' engine (engine.go),
// in SQL from a plain loop (grouping.go). grafana.go takes the queries from dashboard files instead, and schema.go
// derives series that they select. hosts.go has many hosts for a short time. console.go has dashboards as the console
// requests them.
package month

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

const (
	// Span is the time that the samples usually cover: 314 million samples in 1,817 series.
	Span = 30 * day

	day            = 24 * time.Hour
	scrapeInterval = 15 * time.Second
	hosts          = 7
	coresPerHost   = 16
	pods           = 60
)

// End is when the data ends. It is fixed, so that loaded data can be queried again later, and is no round time, so
// that instant queries do not line up with the hours of a store.
var End = time.Date(2025, time.December, 1, 9, 37, 20, 0, time.UTC)

var (
	namespaces = []string{"auth", "billing", "mail", "search", "shop", "video"}
	// cpuModes have the most time that a core spends in them from one scrape to the next, in hundredths of a second.
	cpuModes = []struct {
		name string
		pace float64
	}{
		{"idle", 1400},
		{"iowait", 20},
		{"irq", 0},
		{"nice", 1},
		{"softirq", 8},
		{"steal", 0},
		{"system", 120},
		{"user", 500},
	}
	// buckets have the share of all requests that each counts when there is no load.
	buckets = []struct {
		le    string
		share float64
	}{
		{"0.01", 0.2},
		{"0.05", 0.55},
		{"0.1", 0.8},
		{"0.25", 0.95},
		{"0.5", 0.985},
		{"2.5", 0.998},
		{"7.5", 0.9997},
		{"+Inf", 1},
	}
)

// Data is the samples of some hosts and of the pods of a web service. It is safe for concurrent use.
type Data struct {
	seed    uint64
	span    time.Duration
	end     time.Time
	scrapes int
	series  []series
}

type series struct {
	labels labels.Labels
	first  int64  // the time of the first sample, in milliseconds
	values values // at the first sample; users work on a copy
}

// New returns the data of a seed that covers span and ends at End.
func New(seed uint64, span time.Duration) *Data { return Scaled(seed, span, End, 1) }

// Scaled is like New with another end, and scale times the hosts and pods.
func Scaled(seed uint64, span time.Duration, end time.Time, scale float64) *Data {
	d := newData(seed, span, end)
	for host := range int(math.Ceil(hosts * scale)) {
		d.addHost(host)
	}
	for pod := range int(math.Ceil(pods * scale)) {
		d.addPod(pod)
	}
	return d
}

func newData(seed uint64, span time.Duration, end time.Time) *Data {
	return &Data{seed: seed, span: span, end: end, scrapes: int(span / scrapeInterval)}
}

// String identifies the data.
func (d *Data) String() string {
	return fmt.Sprintf("%d samples in %d series of seed %d, %v until %s",
		d.scrapes*len(d.series), len(d.series), d.seed, d.span, d.end.Format(time.RFC3339))
}

// target returns a function that adds a series to a new target, which is scraped at a millisecond of its own.
func (d *Data) target(targetLabels ...string) (add func(name string, v values, more ...string)) {
	offset := 1 + int64(len(d.series))*7919%(scrapeInterval.Milliseconds()-1)
	return func(name string, v values, more ...string) {
		all := append(append([]string{model.MetricNameLabel, name}, targetLabels...), more...)
		v.random.Seed(d.seed, uint64(len(d.series)))
		if v.kind == bucket { // The buckets of a histogram count the same requests.
			v.random.Seed(^d.seed, uint64(offset))
		}
		d.series = append(d.series, series{labels.FromStrings(all...), d.end.Add(-d.span).UnixMilli() + offset, v})
	}
}

func (d *Data) addHost(host int) {
	const memoryPages = 1 << 24
	add := d.target("job", "node", "instance", fmt.Sprintf("node-%d:9100", host))
	for core := range coresPerHost {
		for _, mode := range cpuModes {
			seconds := values{kind: counter, pace: mode.pace, level: mode.pace * 1e5, divisor: 100}
			add("node_cpu_seconds_total", seconds, "cpu", strconv.Itoa(core), "mode", mode.name)
		}
	}
	add("node_load1", values{kind: gauge, pace: 30, level: 400, divisor: 100})
	add("node_memory_MemAvailable_bytes", values{kind: gauge, pace: 2000, level: memoryPages / 2, divisor: perPage})
	add("node_memory_MemTotal_bytes", values{kind: gauge, level: memoryPages, divisor: perPage})
}

func (d *Data) addPod(pod int) {
	namespace := namespaces[pod%len(namespaces)]
	add := d.target("job", namespace+"/api", "namespace", namespace, "pod", fmt.Sprintf("api-%d", pod),
		"instance", fmt.Sprintf("10.1.%d.%d:8080", pod%hosts, pod))
	of := func(kind kind, pace, level, divisor float64) values {
		// Each pod restarts at its own interval of 2 to 12 days.
		return values{kind: kind, pace: pace, level: level, divisor: divisor, lifetime: 11_520 + 977*pod}
	}
	traffic := float64(int(50) << (pod % 7))
	add("up", of(up, 0, 1, 1))
	add("process_start_time_seconds", of(startTime, 0, float64(d.end.Add(-d.span).Unix()), 1))
	add("container_cpu_usage_seconds_total", of(counter, 1e6+traffic*2e3, 0, 1e6))
	add("container_memory_working_set_bytes", of(gauge, 200, 50_000+20*traffic, perPage))
	add("http_requests_total", of(counter, traffic, 0, 1), "method", "GET")
	add("http_requests_total", of(counter, traffic/5, 0, 1), "method", "POST")
	add("http_request_errors_total", of(counter, traffic/500, 0, 1))
	for _, b := range buckets {
		v := of(bucket, traffic, 0, 1)
		v.share = b.share
		add("http_request_duration_seconds_bucket", v, "le", b.le)
	}
}

// matching returns the series that all matchers select.
func (d *Data) matching(matchers []*labels.Matcher) (selected []*series) {
	for i := range d.series {
		matches := true
		for _, m := range matchers {
			matches = matches && m.Matches(d.series[i].labels.Get(m.Name))
		}
		if matches {
			selected = append(selected, &d.series[i])
		}
	}
	return selected
}

// at returns the time of a scrape in milliseconds.
func (s *series) at(scrape int) int64 { return s.first + int64(scrape)*scrapeInterval.Milliseconds() }
