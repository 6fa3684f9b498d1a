// Package telemetry serves the node's own metrics in the Prometheus text format.
//
// The main type is Telemetry. definitions.go lists all metrics with their help strings; add new ones there. Callers
// update them through Counter, Histogram and Watch, and need no knowledge of Prometheus.
package telemetry

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// Telemetry holds the node's metrics. A metric appears with its first value, so no metric shows a zero that was never
// measured. All methods are safe for concurrent use.
type Telemetry struct {
	registry     *prometheus.Registry
	requests     *prometheus.CounterVec
	durations    *prometheus.HistogramVec
	bytesSent    *prometheus.CounterVec
	samples      prometheus.Counter
	strings      prometheus.Counter
	collided     prometheus.Counter
	requestCache struct {
		sync.RWMutex
		meters map[requestLabels]*requestMeters
	}
	mu struct {
		sync.Mutex
		counters   map[Metric]*prometheus.CounterVec
		histograms map[Metric]*prometheus.HistogramVec
	}
}

// New returns the metrics of a node, including the Go and process collectors. version is the program version.
func New(version string) *Telemetry {
	t := &Telemetry{registry: prometheus.NewRegistry()}
	t.requestCache.meters = map[requestLabels]*requestMeters{}
	t.mu.counters = map[Metric]*prometheus.CounterVec{}
	t.mu.histograms = map[Metric]*prometheus.HistogramVec{}
	build := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "raftmetrics_build_info", Help: "Always 1; the label is the running version.",
		ConstLabels: prometheus.Labels{"version": version},
	}, func() float64 { return 1 })
	t.registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), build)
	t.requests = t.counterVec(HTTPRequests)
	t.bytesSent = t.counterVec(HTTPResponseBytes)
	t.durations = t.histogramVec(HTTPRequestSeconds)
	t.samples = t.Counter(SamplesRecorded)
	t.strings = t.Counter(StringFieldsSkipped)
	t.collided = t.Counter(PointsCollided)
	t.Counter(StorageExpired)
	return t
}

// Handler serves all metrics, compressed if the client accepts that.
func (t *Telemetry) Handler() http.Handler {
	return promhttp.HandlerFor(prometheus.GathererFunc(t.gather), promhttp.HandlerOpts{})
}

// Text returns all metrics in Prometheus' text format.
func (t *Telemetry) Text() ([]byte, error) {
	families, err := t.gather()
	var text bytes.Buffer
	for _, f := range families {
		if err == nil {
			_, err = expfmt.MetricFamilyToText(&text, f)
		}
	}
	return text.Bytes(), err
}

// gather returns all metrics without their empty labels, such as the error code of a successful request. Prometheus
// treats empty and absent labels alike, and programs that match whole lines do not expect the extra label.
func (t *Telemetry) gather() ([]*dto.MetricFamily, error) {
	families, err := t.registry.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if empty := func(l *dto.LabelPair) bool {
				return l.GetValue() == ""
			}; slices.ContainsFunc(m.GetLabel(), empty) {
				m.Label = slices.DeleteFunc(slices.Clone(m.GetLabel()), empty) // clone: the metric owns the slice
			}
		}
	}
	return families, err
}

// RequestDone counts a completed request. method, route and the error code must have low cardinality.
func (t *Telemetry) RequestDone(
	method, route string, status int, code string, bytesSent int64, duration time.Duration,
) {
	m := t.requestMeters(requestLabels{method, route, status, code})
	m.count.Inc()
	m.bytes.Add(float64(bytesSent))
	m.seconds.Observe(duration.Seconds())
}

// requestLabels are the labels of a completed request.
type requestLabels struct {
	method, route string
	status        int
	code          string
}

// requestMeters are the metrics of requests with the same labels.
type requestMeters struct {
	count, bytes prometheus.Counter
	seconds      prometheus.Observer
}

// requestMeters returns the metrics for requests with these labels. It caches them, because three label lookups would
// be measurable in the latency of small requests.
func (t *Telemetry) requestMeters(l requestLabels) *requestMeters {
	t.requestCache.RLock()
	m := t.requestCache.meters[l]
	t.requestCache.RUnlock()
	if m != nil {
		return m
	}
	status := strconv.Itoa(l.status)
	m = &requestMeters{
		count:   t.requests.WithLabelValues(l.method, l.route, status, l.code),
		bytes:   t.bytesSent.WithLabelValues(l.route),
		seconds: t.durations.WithLabelValues(l.route, status),
	}
	t.requestCache.Lock()
	defer t.requestCache.Unlock()
	t.requestCache.meters[l] = m
	return m
}

// SamplesRecorded counts samples that a write stored.
func (t *Telemetry) SamplesRecorded(samples int) { t.samples.Add(float64(samples)) }

// StringFieldsSkipped counts the string fields that a line protocol write skipped.
func (t *Telemetry) StringFieldsSkipped(fields int) { t.strings.Add(float64(fields)) }

// PointsCollided counts the OTLP data points that fell into a series of another resource.
func (t *Telemetry) PointsCollided(points int) { t.collided.Add(float64(points)) }

// Counter returns the counter m with the given label values, in the order of its definition. Callers should cache it.
// It panics if m is not a counter or has different labels.
func (t *Telemetry) Counter(m Metric, labelValues ...string) prometheus.Counter {
	return t.counterVec(m).WithLabelValues(labelValues...)
}

// Histogram is like Counter for a histogram.
func (t *Telemetry) Histogram(m Metric, labelValues ...string) prometheus.Observer {
	return t.histogramVec(m).WithLabelValues(labelValues...)
}

// Watch exports the gauge m with the value that read returns at each scrape. read is called concurrently and must not
// block. Watching a gauge twice panics.
func (t *Telemetry) Watch(m Metric, read func() float64) {
	d := lookUp(m, gauge)
	t.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: string(m), Help: d.help}, read))
}

// Include exports the metrics of a library under their own names. Including them twice panics.
func (t *Telemetry) Include(c prometheus.Collector) { t.registry.MustRegister(c) }

// WatchTotal is like Watch for a counter, so the value of read must never decrease.
func (t *Telemetry) WatchTotal(m Metric, read func() float64) {
	d := lookUp(m, counter)
	t.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: string(m), Help: d.help}, read))
}

func (t *Telemetry) counterVec(m Metric) *prometheus.CounterVec {
	d := lookUp(m, counter)
	t.mu.Lock()
	defer t.mu.Unlock()
	v, ok := t.mu.counters[m]
	if !ok {
		v = prometheus.NewCounterVec(prometheus.CounterOpts{Name: string(m), Help: d.help}, d.labels)
		t.registry.MustRegister(v)
		t.mu.counters[m] = v
	}
	return v
}

func (t *Telemetry) histogramVec(m Metric) *prometheus.HistogramVec {
	d := lookUp(m, histogram)
	t.mu.Lock()
	defer t.mu.Unlock()
	v, ok := t.mu.histograms[m]
	if !ok {
		v = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: string(m), Help: d.help, Buckets: d.buckets},
			d.labels)
		t.registry.MustRegister(v)
		t.mu.histograms[m] = v
	}
	return v
}

func lookUp(m Metric, want kind) definition {
	d, ok := definitions[m]
	if !ok || d.kind != want {
		panic(fmt.Sprintf("telemetry: definitions has no %q of that kind", m))
	}
	return d
}
