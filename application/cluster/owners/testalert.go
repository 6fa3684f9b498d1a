package owners

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// ErrNoReceiver is the error of a test alert if no receiver is configured.
var ErrNoReceiver = fault.New(fault.Conflict, "no_receiver",
	"alerts are sent to nobody: set ALERTMANAGER_CONFIG or ALERT_WEBHOOK_URL, or name Alertmanagers in "+
		"PROMETHEUS_CONFIG")

var errEmptyRoute = fault.New(fault.Conflict, "no_receiver",
	`no receiver was tested: ALERTMANAGER_CONFIG routes alertname="TestAlert", severity="none" to one without `+
		"integrations; post an alert with the labels of another route, as with amtool alert add")

// Store is where alerts and deliveries are recorded.
type Store interface {
	// CheckWrites returns an error unless every shard accepts a write within a few seconds.
	CheckWrites(ctx context.Context) error
}

// Tester sends test alerts.
type Tester struct {
	Tracker *Tracker
	Store   Store
}

// TryNotifying is the method of inbound.Notifications. The test alert takes the paths of a real one: from the node that
// would own its group and from the router, or from the nodes that would take over if those cannot deliver. Whatever
// would stop a real alert earlier adds a failure to the result.
func (t Tester) TryNotifying(ctx context.Context) ([]notification.Response, error) {
	view := t.Tracker.View()
	if problem := health.TrialMode(view); problem != "" {
		return nil, fault.New(fault.Conflict, "trial_mode", problem)
	}
	leader := t.Tracker.leader(view, 0)
	var (
		results, routed                []notification.Response
		directErr, routedErr, storeErr error
		tests                          sync.WaitGroup
	)
	tests.Go(func() { results, directErr = t.tryDirect(ctx, view.Senders(leader)) })
	tests.Go(func() { routed, routedErr = t.tryRouted(ctx, view.Routers(leader)) })
	tests.Go(func() { storeErr = t.Store.CheckWrites(ctx) })
	tests.Wait()
	results = append(results, routed...)
	errs := slices.DeleteFunc([]error{directErr, routedErr}, func(err error) bool {
		return err == nil || errors.Is(err, ErrNoReceiver)
	})
	if len(results) == 0 && len(errs) == 0 && len(view.Routers(leader)) > 0 {
		return nil, errEmptyRoute
	}
	if len(results) == 0 {
		return nil, cmp.Or[error](errors.Join(errs...), ErrNoReceiver)
	}
	for _, err := range append(errs, storeErr, obstacle(view)) {
		if err != nil {
			results = append(results, notification.Response{Receiver: "the cluster", Err: err})
		}
	}
	return results, nil
}

// tryDirect tests the webhook and the Alertmanagers from one node after another, until a receiver accepts the alert.
func (t Tester) tryDirect(ctx context.Context, senders []cluster.NodeID) (results []notification.Response, err error) {
	for i, id := range senders {
		got, failure := t.Tracker.c.Peers.At(id).TestAlert(ctx, notification.Test{SkipRouted: true})
		if i == 0 || (failure == nil && (err != nil || slices.ContainsFunc(got, isAccepted))) {
			results = got
			err = failure
		}
		if slices.ContainsFunc(results, isAccepted) || ctx.Err() != nil {
			break
		}
	}
	return results, err
}

// tryRouted tests the routed receivers from the router, and those that fail there from its successors.
func (t Tester) tryRouted(ctx context.Context, routers []cluster.NodeID) ([]notification.Response, error) {
	if len(routers) == 0 {
		return nil, nil
	}
	test := notification.Test{SkipDirect: true}
	results, err := t.Tracker.c.Peers.At(routers[0]).TestAlert(ctx, test)
	for _, id := range routers[1:] {
		test.SkipIntegrations = nil
		for _, r := range results {
			if !delivery.IsFailure(r.Err) {
				test.SkipIntegrations = append(test.SkipIntegrations, r.Receiver)
			}
		}
		if len(test.SkipIntegrations) == len(results) || ctx.Err() != nil {
			break
		}
		retried, _ := t.Tracker.c.Peers.At(id).TestAlert(ctx, test) // after an error the router's failures stand
		for i, r := range results {
			if accepted := (notification.Response{Receiver: r.Receiver}); slices.Contains(retried, accepted) {
				results[i] = accepted
			}
		}
	}
	return results, err
}

// obstacle returns why the alerts of some rules would not get as far as their receivers, or nil.
func obstacle(view *ownership.View) error {
	gaps := slices.DeleteFunc(view.Gaps(), func(g ownership.Gap) bool {
		return g.Tasks[ownership.AlertingGroup]+g.Tasks[ownership.Router] == 0
	})
	if len(gaps) > 0 {
		return fault.New(fault.Unavailable, "monitoring_unassigned", health.Unassigned(gaps))
	}
	for _, r := range view.Live {
		for _, f := range r.Failures {
			if f.Part == target.PartRuleGroup {
				return fault.New(fault.Unavailable, "rules_stalled", "nobody evaluates the group "+f.Reason)
			}
		}
	}
	if problem := health.RoutingFails(view); problem != "" && !view.Offered(ownership.Task{Kind: ownership.Router}) {
		return fault.New(fault.Unavailable, "routing_fails", problem)
	}
	return nil
}

func isAccepted(r notification.Response) bool { return r.Err == nil }
