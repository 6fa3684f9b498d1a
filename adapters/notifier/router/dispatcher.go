package router

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/labelset"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// stopGrace is how long Stop lets deliveries finish. A cancelled one may have arrived, and would be repeated.
	stopGrace = 2 * time.Second
	// attemptGrace is how long it waits for responses, and exitGrace how long if the node is shutting down.
	attemptGrace     = 15 * time.Second
	exitGrace        = 5 * time.Second
	stopPollInterval = 100 * time.Millisecond
	// failureExpiry is how long a failure counts if its group is not flushed again.
	failureExpiry = time.Hour
)

// dispatcher implements outbound.Dispatcher.
type dispatcher struct {
	*Router
	term      outbound.RoutingTerm
	engine    *engine
	receivers notify.RoutingStage
	started   time.Time // the UpdatedAt of the initial alerts
	// deliveries counts the flushes that have begun to send, until they are recorded.
	deliveries sync.WaitGroup
	attempts   atomic.Int64 // that wait for a response
	putting    sync.RWMutex // held by Put, so that no flush sees a part of its alerts; taken before mu
	mu         struct {
		sync.Mutex
		stopping bool
		groups   map[groupID]map[model.Fingerprint]member
		failures map[groupID]map[string]failure // by integration
	}
}

type groupID struct{ receiver, key string }

// member is the newest version of an alert in a group.
type member struct {
	alert    *alert.Alert
	original routing.Alert
	// flushed marks an end that was sent before the dispatcher knew of it, which will therefore flush it again.
	flushed bool
}

type failure struct {
	err error
	at  time.Time
}

// Start implements outbound.AlertRouter.
func (r *Router) Start(term outbound.RoutingTerm, alerts []routing.Alert) outbound.Dispatcher {
	c := r.Source.config()
	d := &dispatcher{Router: r, term: term, receivers: notify.RoutingStage{}, started: time.Now()}
	d.mu.groups, d.mu.failures = map[groupID]map[model.Fingerprint]member{}, map[groupID]map[string]failure{}
	d.engine = newEngine(c, d.index(c, alerts, d.started), r.Logger)
	metrics := r.Metrics.stages
	silenced := notify.MuteFunc(func(_ context.Context, labels labelset.LabelSet) bool {
		return r.Silencer.Mute(fromLabelSet(labels.LabelSet))
	})
	for name, integrations := range c.integrations {
		var fanout notify.FanoutStage
		for i := range integrations {
			fanout = append(fanout, &integrationStage{d, name, &integrations[i]})
		}
		d.receivers[name] = notify.MultiStage{
			notify.NewMuteStage(d.engine.inhibitor, metrics), notify.StageFunc(allowPut),
			notify.NewTimeActiveStage(c.intervals, metrics), notify.NewTimeMuteStage(c.intervals, metrics),
			notify.NewMuteStage(silenced, metrics), fanout,
		}
	}
	d.engine.start(notify.StageFunc(d.flush), d.started)
	return d
}

// Put implements outbound.Dispatcher.
func (d *dispatcher) Put(alerts []routing.Alert) {
	d.putting.Lock()
	defer d.putting.Unlock()
	now := time.Now()
	if !now.After(d.started) {
		now = d.started.Add(time.Nanosecond)
	}
	d.engine.put(d.index(d.engine.config, alerts, now))
}

// index converts alerts and notes their groups. Alertmanager's dispatcher takes alerts one at a time and may flush
// after the first, so a flush takes its alerts from this index.
func (d *dispatcher) index(c *loadedConfig, alerts []routing.Alert, now time.Time) []*alert.Alert {
	converted := make([]*alert.Alert, len(alerts))
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, original := range alerts {
		a := toAlertmanager(original, now)
		converted[i] = a
		for _, route := range c.route.Match(a.Labels) {
			id := groupID{route.RouteOpts.Receiver, groupKey(route, groupLabels(route, a))}
			if d.mu.groups[id] == nil {
				d.mu.groups[id] = map[model.Fingerprint]member{}
			}
			d.mu.groups[id][a.Fingerprint()] = member{alert: a, original: original}
		}
	}
	return converted
}

type (
	membersKey     struct{}
	allowPutKey    struct{}
	sendTimeoutKey struct{}
)

// allowPut is the stage after the inhibitor. Until then a flush blocks Put, since an alert that it took as firing could
// otherwise resolve together with the one that inhibits it, and be sent.
func allowPut(ctx context.Context, _ *slog.Logger, alerts ...*alert.Alert) (context.Context, []*alert.Alert, error) {
	if unlock, ok := ctx.Value(allowPutKey{}).(func()); ok {
		unlock()
	}
	return ctx, alerts, nil
}

// flush is the first stage of the pipeline. It waits for the sources that matter, and passes the group on.
func (d *dispatcher) flush(
	ctx context.Context, logger *slog.Logger, captured ...*alert.Alert,
) (context.Context, []*alert.Alert, error) {
	deadline, _ := ctx.Deadline()
	timeout := sendTimeout(time.Until(deadline) - preparationMax)
	var id groupID
	id.receiver, _ = notify.ReceiverName(ctx)
	id.key, _ = notify.GroupKey(ctx)
	due, err := d.awaitSources(ctx, id)
	if err != nil {
		return ctx, nil, err
	}
	sending := context.WithValue(ctx, sendTimeoutKey{}, timeout)
	d.putting.RLock()
	unlock := sync.OnceFunc(d.putting.RUnlock)
	defer unlock()
	sending = context.WithValue(sending, allowPutKey{}, unlock)
	members := d.members(id)
	restoreDue(members, due)
	alerts := make(alert.AlertSlice, 0, len(members))
	for _, m := range members {
		if !m.flushed {
			alerts = append(alerts, m.alert)
		}
	}
	for _, a := range captured { // two routes can share an id, and the other one may have flushed a resolved alert
		if _, found := members[a.Fingerprint()]; !found {
			alerts = append(alerts, a)
		}
	}
	sort.Stable(alerts)
	// The repeat interval is measured from the tick of the flush, as in Alertmanager, but in the cluster's time.
	tick, _ := notify.Now(ctx)
	sending = notify.WithNow(context.WithValue(sending, membersKey{}, members), d.Clock.Now().Add(-time.Since(tick)))
	if _, _, err := d.receivers.Exec(sending, logger, alerts...); err != nil {
		return ctx, nil, err
	}
	d.forgetResolved(id, members, captured)
	d.forgetFailures(id)
	return ctx, alerts, nil
}

func (d *dispatcher) members(id groupID) map[model.Fingerprint]member {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.mu.groups[id])
}

// forgetResolved removes the flushed alerts that are resolved, unless they have been put again. It only marks those
// that the dispatcher did not capture as resolved, since it keeps them for another flush.
func (d *dispatcher) forgetResolved(id groupID, flushed map[model.Fingerprint]member, captured []*alert.Alert) {
	d.mu.Lock()
	defer d.mu.Unlock()
	group := d.mu.groups[id]
	for fingerprint, m := range group {
		if !m.original.IsFiring() && flushed[fingerprint].alert == m.alert {
			m.flushed = true
			group[fingerprint] = m
		}
	}
	for _, a := range captured {
		if m := group[a.Fingerprint()]; m.flushed && a.UpdatedAt.Equal(m.alert.UpdatedAt) {
			delete(group, a.Fingerprint())
		}
	}
	if len(d.mu.groups[id]) == 0 {
		delete(d.mu.groups, id)
	}
}

// beginDelivery reports whether a delivery may begin. If so, the caller must call deliveries.Done.
func (d *dispatcher) beginDelivery() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.mu.stopping {
		d.deliveries.Add(1)
	}
	return !d.mu.stopping
}

func (d *dispatcher) maySend() bool {
	d.mu.Lock()
	stopping := d.mu.stopping
	d.mu.Unlock()
	return !stopping && d.term.IsOwner()
}

func (d *dispatcher) setFailure(group groupID, integration string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		delete(d.mu.failures[group], integration)
		return
	}
	if d.mu.failures[group] == nil {
		d.mu.failures[group] = map[string]failure{}
	}
	d.mu.failures[group][integration] = failure{err, time.Now()}
}

// forgetFailures ends the failures of a group that has nothing left to send.
func (d *dispatcher) forgetFailures(group groupID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.mu.failures, group)
}

// Failures implements outbound.Dispatcher. It returns the newest failure of each integration.
func (d *dispatcher) Failures() (failures []notification.Response) {
	d.mu.Lock()
	defer d.mu.Unlock()
	newest := map[string]failure{}
	for _, group := range d.mu.failures {
		for integration, f := range group {
			if time.Since(f.at) < failureExpiry && f.at.After(newest[integration].at) {
				newest[integration] = f
			}
		}
	}
	for integration, f := range newest {
		failures = append(failures, notification.Response{Receiver: integration, Err: f.err})
	}
	slices.SortFunc(failures, func(a, b notification.Response) int { return cmp.Compare(a.Receiver, b.Receiver) })
	return failures
}

// Stop implements outbound.Dispatcher.
func (d *dispatcher) Stop() {
	d.mu.Lock()
	d.mu.stopping = true
	d.mu.Unlock()
	finished := make(chan struct{})
	go func() {
		d.deliveries.Wait()
		close(finished)
	}()
	d.awaitDeliveries(finished)
	d.engine.stop()
	<-finished
}

// awaitDeliveries returns when finished is closed or the grace period is over.
func (d *dispatcher) awaitDeliveries(finished <-chan struct{}) {
	began := time.Now()
	for wait := stopGrace; ; wait = stopPollInterval {
		select {
		case <-finished:
			return
		case <-time.After(wait):
		}
		waited := time.Since(began)
		if d.attempts.Load() == 0 || waited >= attemptGrace || (d.term.IsExiting() && waited >= exitGrace) {
			return
		}
	}
}
