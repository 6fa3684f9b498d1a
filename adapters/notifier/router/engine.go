package router

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/dispatch"
	"github.com/prometheus/alertmanager/eventrecorder"
	"github.com/prometheus/alertmanager/inhibit"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/alertmanager/provider"
	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

const (
	// maintenanceInterval is how often the dispatcher drops empty groups. It is Alertmanager's default.
	maintenanceInterval = 30 * time.Second
	// preparationMax is the part of a flush's timeout that is for waiting until all alerts are known, and for reading
	// and probing the log. An overloaded cluster takes seconds for each of those requests.
	preparationMax = routing.WaitMax + 90*time.Second
)

// engine is Alertmanager's inhibitor and dispatcher for one configuration.
type engine struct {
	config                    *loadedConfig
	logger                    *slog.Logger
	inhibitor                 *inhibit.Inhibitor
	dispatcher                *dispatch.Dispatcher
	toInhibitor, toDispatcher subscription
	running                   sync.WaitGroup
}

// subscription replaces Alertmanager's in-memory provider, whose buffers would let a flush overtake the alert that
// inhibits it. The inhibitor and the dispatcher call only SlurpAndSubscribe.
type subscription struct {
	provider.Alerts
	initial []*alert.Alert
	updates chan *provider.Alert
}

// SlurpAndSubscribe implements provider.Alerts.
func (s *subscription) SlurpAndSubscribe(string) ([]*alert.Alert, provider.AlertIterator) {
	initial := s.initial
	s.initial = nil
	return initial, provider.NewAlertIterator(s.updates, make(chan struct{}), nil)
}

func newEngine(c *loadedConfig, alerts []*alert.Alert, logger *slog.Logger) *engine {
	e := &engine{
		config: c, logger: logger,
		toInhibitor:  subscription{initial: alerts, updates: make(chan *provider.Alert)},
		toDispatcher: subscription{initial: alerts, updates: make(chan *provider.Alert)},
	}
	e.inhibitor = inhibit.NewInhibitor(&e.toInhibitor, c.file.InhibitRules, logger, eventrecorder.NopRecorder())
	return e
}

// start loads the initial alerts. From a time on, the dispatcher flushes groups into the pipeline.
func (e *engine) start(pipeline notify.Stage, from time.Time) {
	timeout := func(groupInterval time.Duration) time.Duration {
		return sendTimeout(groupInterval) + preparationMax
	}
	e.dispatcher = dispatch.NewDispatcher(&e.toDispatcher, e.config.route, pipeline, e.config.intervals, timeout,
		maintenanceInterval, nil, e.logger, eventrecorder.NopRecorder(), nil, e.config.templates)
	e.running.Go(e.inhibitor.Run)
	e.inhibitor.WaitForLoading()
	e.running.Go(func() { e.dispatcher.Run(from) })
	e.dispatcher.WaitForLoading()
}

// put returns once the inhibitor has applied the alerts and the dispatcher has taken them.
func (e *engine) put(alerts []*alert.Alert) {
	if len(alerts) == 0 {
		return
	}
	for _, a := range alerts {
		e.toInhibitor.updates <- &provider.Alert{Data: a}
	}
	// The inhibitor has one goroutine, so it takes this repetition only after it has applied all alerts.
	e.toInhibitor.updates <- &provider.Alert{Data: alerts[len(alerts)-1]}
	for _, a := range alerts {
		e.toDispatcher.updates <- &provider.Alert{Data: a}
	}
}

// stop cancels the flushes in progress, but does not wait for them.
func (e *engine) stop() {
	e.dispatcher.Stop()
	e.inhibitor.Stop()
	e.running.Wait()
}

// groupLabels and groupKey compute what the dispatcher does, but does not export.
func groupLabels(route *dispatch.Route, a *alert.Alert) model.LabelSet {
	labels := model.LabelSet{}
	for name, value := range a.Labels {
		if _, found := route.RouteOpts.GroupBy[name]; found || route.RouteOpts.GroupByAll {
			labels[name] = value
		}
	}
	return labels
}

func groupKey(route *dispatch.Route, labels model.LabelSet) string {
	return fmt.Sprintf("%s:%s", route.Key(), labels)
}
