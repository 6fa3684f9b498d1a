package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"
)

// Emit emits one value of a gauge, with its label values in the order of its definition.
type Emit func(value float64, labelValues ...string)

// eachCollector reads the values of one gauge at each scrape.
type eachCollector struct {
	desc *prometheus.Desc
	read func(Emit)
}

var _ prometheus.Collector = eachCollector{}

// WatchEach is like Watch for a gauge that has labels or sometimes has no value. read emits the current values.
func (t *Telemetry) WatchEach(m Metric, read func(Emit)) {
	d := lookUp(m, gauge)
	t.registry.MustRegister(eachCollector{prometheus.NewDesc(string(m), d.help, d.labels, nil), read})
}

// Describe implements prometheus.Collector.
func (c eachCollector) Describe(descs chan<- *prometheus.Desc) { descs <- c.desc }

// Collect implements prometheus.Collector.
func (c eachCollector) Collect(metrics chan<- prometheus.Metric) {
	c.read(func(value float64, labelValues ...string) {
		metrics <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, value, labelValues...)
	})
}

// Counts returns a function for WatchEach that shows each count with its key as the only label.
func Counts[K ~string](read func() map[K]int) func(Emit) {
	return func(show Emit) {
		for key, count := range read() {
			show(float64(count), string(key))
		}
	}
}
