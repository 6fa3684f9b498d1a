// Package router routes, groups, inhibits and delivers alerts as an alertmanager.yml says, with Alertmanager's own
// packages. application/routing/DESIGN.md explains what is put around them, and why.
package router

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/dispatch"
	"github.com/prometheus/alertmanager/marker"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.AlertRouter = (*Router)(nil)

// Source is an alertmanager.yml on disk. The zero Source has none. It is safe for concurrent use.
type Source struct {
	// Trial logs notifications instead of sending them. Set it before Load.
	Trial bool
	// Keys may be nil. Set it before Load.
	Keys SNSKeys

	current    atomic.Pointer[loadedConfig]
	generation atomic.Uint64
}

// Load reads the file and its templates. After an error the previous configuration stays in use. Links in notifications
// lead to externalURL. digest identifies the contents of the files.
func (s *Source) Load(path, digest, externalURL string, logger *slog.Logger) error {
	address, err := url.Parse(externalURL)
	if err != nil {
		return err
	}
	c, err := loadConfig(path, address, s.Keys, logger)
	if err != nil {
		return errors.New(path + ": " + redact(err))
	}
	c.public.Generation, c.digest = s.generation.Add(1), digest
	c.trial = s.Trial
	s.current.Store(c)
	return nil
}

// Digest returns the digest of the configuration in use, or "" if there is none.
func (s *Source) Digest() string {
	if c := s.current.Load(); c != nil {
		return c.digest
	}
	return ""
}

// FindPlaceholders describes the secrets in use that were meant to come from the environment, or returns "".
func (s *Source) FindPlaceholders() string {
	if c := s.current.Load(); c != nil && c.placeholders != "" {
		return "receivers of ALERTMANAGER_CONFIG may reject notifications: " + target.ErrorText(c.placeholders)
	}
	return ""
}

func (s *Source) config() *loadedConfig {
	if c := s.current.Load(); c != nil {
		return c
	}
	return defaultConfig()
}

// Router implements outbound.AlertRouter.
type Router struct {
	Source   *Source
	Silencer outbound.Silencer
	// Clock shows the cluster's time, by which repeat_interval and time intervals go.
	Clock   outbound.Clock
	Logger  *slog.Logger
	Metrics Metrics
	History outbound.NotificationHistory // may be nil
}

// Config implements outbound.AlertRouter.
func (r *Router) Config() routing.Config { return r.Source.config().public }

// Group implements outbound.AlertRouter, with a dispatcher that never starts to notify.
func (r *Router) Group(ctx context.Context, alerts []routing.Alert) ([]routing.Group, error) {
	converted, originals := make([]*alert.Alert, len(alerts)), make(map[model.Fingerprint]routing.Alert, len(alerts))
	now := time.Now()
	for i, a := range alerts {
		converted[i] = toAlertmanager(a, now)
		originals[converted[i].Fingerprint()] = a
	}
	e := newEngine(r.Source.config(), converted, r.Logger)
	e.start(notify.MultiStage{}, now.Add(24*time.Hour))
	defer e.stop()
	inhibitions := marker.NewAlertMarker()
	marking := marker.WithContext(ctx, inhibitions)
	found, receivers, err := e.dispatcher.Groups(ctx, func(*dispatch.Route) bool { return true },
		func(a *alert.Alert, _ time.Time) (alert.AlertStatus, bool) {
			e.inhibitor.Mutes(marking, a.LabelSet())
			return inhibitions.Status(a.Fingerprint()), true
		})
	if err != nil {
		return nil, fmt.Errorf("group alerts: %w", err)
	}
	groups := make([]routing.Group, len(found))
	for i, g := range found {
		groups[i] = routing.Group{
			Receiver: g.Receiver, Labels: fromLabelSet(g.Labels), RouteLabels: fromLabelSet(g.RouteLabels),
			MutedBy: g.MutedBy(),
		}
		for _, a := range g.Alerts {
			id := a.Fingerprint()
			groups[i].Alerts = append(groups[i].Alerts, routing.Status{
				Alert: originals[id], Fingerprint: id.String(), Receivers: receivers[id],
				InhibitedBy: g.AlertStatuses[id].InhibitedBy,
			})
		}
	}
	return groups, nil
}

// Try implements outbound.AlertRouter.
func (r *Router) Try(ctx context.Context, a routing.Alert, skip ...string) []notification.Response {
	c, test := r.Source.config(), toAlertmanager(a, time.Now())
	var (
		attempts  sync.WaitGroup
		responses []*notification.Response
	)
	for _, route := range c.route.Match(test.Labels) {
		name, labels := route.RouteOpts.Receiver, groupLabels(route, test)
		// A group key of its own keeps the test from updating the incident of a real group.
		ctx := notify.WithGroupKey(ctx, "test:"+groupKey(route, labels))
		ctx = notify.WithGroupLabels(notify.WithReceiverName(ctx, name), labels)
		ctx = notify.WithNotificationReason(notify.WithRouteLabels(ctx, route.RouteOpts.Labels),
			notify.ReasonFirstNotification)
		for _, integration := range c.integrations[name] {
			response := &notification.Response{Receiver: describe(name, &integration)}
			if slices.Contains(skip, response.Receiver) {
				continue
			}
			responses = append(responses, response)
			attempts.Go(func() {
				response.Err = r.newAttempt(c, name, &integration).try(ctx, route.RouteOpts.GroupInterval, test)
			})
		}
	}
	attempts.Wait()
	results := make([]notification.Response, len(responses))
	for i, response := range responses {
		results[i] = *response
	}
	return results
}

// toAlertmanager converts an alert. Alertmanager's packages compare its end with the local clock, so a firing alert
// gets none, and that of a resolved one is no later than now.
func toAlertmanager(a routing.Alert, now time.Time) *alert.Alert {
	end := a.ResolvedAt
	if end.After(now) {
		end = now
	}
	return alert.New(model.Alert{
		Labels: toLabelSet(a.Labels), Annotations: toLabelSet(a.Annotations),
		StartsAt: a.StartsAt.UTC(), EndsAt: end.UTC(), GeneratorURL: a.GeneratorURL,
	}, now, false)
}

func toLabelSet(labels map[string]string) model.LabelSet {
	set := make(model.LabelSet, len(labels))
	for name, value := range labels {
		set[model.LabelName(name)] = model.LabelValue(value)
	}
	return set
}

func fromLabelSet(set model.LabelSet) map[string]string {
	labels := make(map[string]string, len(set))
	for name, value := range set {
		labels[string(name)] = string(value)
	}
	return labels
}
