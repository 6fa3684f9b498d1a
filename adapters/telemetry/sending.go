package telemetry

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// WatchSending adds the metrics of the destinations of remote_write. status must not block.
func (t *Telemetry) WatchSending(status func() []target.Destination) {
	t.WatchEach(SendingLag, func(emit Emit) {
		for _, d := range status() {
			emit(d.Lag.Seconds(), d.Name)
		}
	})
	t.WatchEach(SendingPending, func(emit Emit) {
		for _, d := range status() {
			emit(float64(d.Pending), d.Name)
		}
	})
	t.WatchEach(SendingLosing, func(emit Emit) {
		for _, d := range status() {
			losing := 0.0
			if d.Loss != "" {
				losing = 1
			}
			emit(losing, d.Name)
		}
	})
	definition := lookUp(SendingSamples, counter)
	desc := prometheus.NewDesc(string(SendingSamples), definition.help, definition.labels, nil)
	t.registry.MustRegister(prometheus.CollectorFunc(func(metrics chan<- prometheus.Metric) {
		for _, d := range status() {
			for outcome, count := range map[string]uint64{
				"sent": d.Sent, "repeated": d.Repeated, "rejected": d.Rejected, "dropped": d.Dropped,
			} {
				metrics <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(count), d.Name, outcome)
			}
		}
	}))
}
