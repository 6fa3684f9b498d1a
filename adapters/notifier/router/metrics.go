package router

import (
	"github.com/prometheus/alertmanager/featurecontrol"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/client_golang/prometheus"
)

// Metrics collects Alertmanager's metrics of notifications.
type Metrics struct {
	prometheus.Collector
	stages *notify.Metrics
}

// NewMetrics returns metrics that start at 0, so that increase() sees the first failure.
func NewMetrics() Metrics {
	registry := prometheus.NewRegistry()
	stages := notify.NewMetrics(registry, featurecontrol.NoopFlags{})
	stages.InitializeFor(nil)
	return Metrics{Collector: registry, stages: stages}
}
