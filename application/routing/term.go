package routing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/notify/delivery"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

var _ outbound.RoutingTerm = (*term)(nil)

const (
	// roundInterval is how often the router collects alerts. A notification that is due triggers a round earlier, but
	// rounds are at least roundSpacing apart.
	roundInterval = time.Second
	roundSpacing  = 250 * time.Millisecond
	// requestTimeout bounds a read and write of the log.
	requestTimeout = 5 * time.Second
	// postedMaintenanceInterval is how often the records of posted alerts are renewed and deleted.
	postedMaintenanceInterval = 5 * time.Minute
	// unsavedKept is how long a node that no longer routes keeps log entries that it could not store. Later another
	// router may have deleted the record that supersedes them.
	unsavedKept = 10 * time.Minute
	// failuresShownMax bounds the integrations that Failure names.
	failuresShownMax = 3
)

// Run offers this node as the router once it has a configuration, and routes whenever it is chosen, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.running.Store(true)
	for s.c.Router.Config().Generation == 0 {
		if !outbound.Sleep(ctx, s.c.Timer, roundSpacing) {
			return nil
		}
	}
	s.c.Owners.Offer(ownership.Router, []uint64{routerTask.ID})
	var stopping sync.WaitGroup
	defer stopping.Wait()
	defer s.exiting.Store(true)
	since := s.c.Clock.Monotonic() // when this node last was not the owner
	ended := since                 // when its last term ended
	for outbound.Sleep(ctx, s.c.Timer, beat.Until(s.c.Clock.Now(), beat.Interval)) {
		switch now := s.c.Clock.Monotonic(); {
		case !s.c.Owners.Owns(routerTask):
			since = now
			if now-ended > unsavedKept {
				s.log.forget()
			}
		case now-since >= max(s.c.Handover, roundInterval):
			t := &term{Service: s, wake: make(chan struct{}, 1), began: now}
			s.term.Store(t)
			progress.Run(ctx, s.c.Watchdog, hang.Router, "", func(ctx context.Context) { t.run(ctx, &stopping) })
			ended = s.c.Clock.Monotonic()
			s.failover.keepFailure(s.Failure(), ended+2*s.c.Handover)
			s.term.Store(nil)
		}
	}
	return nil
}

// Failure returns why this node does not deliver what it should, or "".
func (s *Service) Failure() string {
	if s.running.Load() && s.c.Router.Config().Generation == 0 && !s.c.Owners.View().Offered(routerTask) {
		return "ALERTMANAGER_CONFIG is invalid, so no alert is routed"
	}
	t := s.term.Load()
	if t == nil {
		return s.failover.keptFailure(s.c.Clock.Monotonic())
	}
	t.mu.Lock()
	dispatcher, err, lost := t.mu.dispatcher, t.mu.failure, t.mu.lost
	t.mu.Unlock()
	var reasons []string
	if err != nil {
		cause, _, _ := strings.Cut(fault.From(err).Message(), "; ") // without the advice for clients
		reasons = append(reasons, "the routing state cannot be read or stored: "+cause)
	}
	if lost != "" {
		reasons = append(reasons, lost)
	}
	if dispatcher != nil {
		for i, f := range dispatcher.Failures() {
			if i == failuresShownMax {
				reasons = append(reasons, "the log has further receivers")
				break
			}
			reasons = append(reasons, fault.From(f.Err).Message())
		}
	}
	return strings.Join(reasons, "; ")
}

// DeliveryCheck lets the heartbeat stop while routed notifications fail on any node.
type DeliveryCheck struct{ Owners Owners }

// CheckDelivery implements notify.DeliveryChecker.
func (c DeliveryCheck) CheckDelivery(context.Context) error {
	if problem := health.RoutingFails(c.Owners.View()); problem != "" {
		return errors.New(problem)
	}
	return nil
}

// term is the time for which this node routes with one configuration.
type term struct {
	*Service
	wake  chan struct{}
	began time.Duration // monotonic
	// trialRecorded is set once recordTrial has succeeded. Only run's goroutine uses it.
	trialRecorded bool
	mu            struct {
		sync.Mutex
		dispatcher outbound.Dispatcher // nil until the first round has ended
		synced     chan struct{}       // closed by the first round that starts later; nil if nobody waits
		failure    error               // of the store
		lost       string              // why rule groups are not routed
		stale      map[string]bool     // see routing.Table.Stale
		late       []routing.Source    // as of the alerts that the dispatcher has
	}
}

// run routes until ctx ends, another node takes over, or the configuration changes. Unless this node remains the
// router, its last deliveries finish in stopping.
func (t *term) run(ctx context.Context, stopping *sync.WaitGroup) {
	generation := t.c.Router.Config().Generation
	lasts := func() bool { return t.IsOwner() && t.c.Router.Config().Generation == generation }
	notified, err := t.log.open(ctx)
	for ; err != nil; notified, err = t.log.open(ctx) {
		progress.Advance(ctx)
		t.setFailure(ctx, err)
		if !outbound.Sleep(ctx, t.c.Timer, roundInterval) || !lasts() {
			return
		}
	}
	table := routing.NewTable(notified, t.c.Clock.Monotonic())
	var (
		dispatcher outbound.Dispatcher
		maintained = t.c.Clock.Monotonic() - postedMaintenanceInterval
	)
	for {
		progress.Advance(ctx)
		synced := t.takeWaiters()
		failed, err := t.collect(ctx, table)
		if ctx.Err() != nil || !lasts() {
			break
		}
		t.setLost(table.Lost(t.c.Owners.View(), t.c.Clock.Monotonic()), failed)
		dispatcher = t.dispatch(dispatcher, table)
		t.setLate(table.Late(t.c.Owners.View(), t.c.Clock.Monotonic()))
		if synced != nil {
			close(synced)
		}
		if err == nil {
			err = t.maintain(ctx, &maintained)
		}
		t.setFailure(ctx, err)
		t.awaitNextRound(ctx)
	}
	t.exiting.Store(ctx.Err() != nil)
	switch {
	case dispatcher == nil:
	case t.IsOwner():
		dispatcher.Stop()
	default:
		stopping.Go(dispatcher.Stop)
	}
}

// takeWaiters returns the channel of the callers of Sync that the round which starts now can serve, or nil.
func (t *term) takeWaiters() chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	synced := t.mu.synced
	t.mu.synced = nil
	return synced
}

func (t *term) setLate(late []routing.Source) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.late = late
}

// dispatch passes the table's changes to the dispatcher, which it starts if it is nil.
func (t *term) dispatch(dispatcher outbound.Dispatcher, table *routing.Table) outbound.Dispatcher {
	stale := table.Stale(t.c.Clock.Monotonic())
	t.mu.Lock()
	t.mu.stale = stale
	t.mu.Unlock()
	changes := table.Changes(t.c.Clock.Now())
	if dispatcher != nil {
		dispatcher.Put(changes)
		return dispatcher
	}
	alerts := table.Firing()
	for _, a := range changes {
		if !a.IsFiring() {
			alerts = append(alerts, a)
		}
	}
	dispatcher = t.c.Router.Start(t, alerts)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.dispatcher = dispatcher
	return dispatcher
}

// maintain keeps the records in the store up to date. maintained is when that was last done for posted alerts.
func (t *term) maintain(ctx context.Context, maintained *time.Duration) error {
	if err := t.log.maintain(ctx); err != nil {
		return err
	}
	if err := t.recordTrial(ctx); err != nil {
		return err
	}
	now := t.c.Clock.Monotonic()
	if now-*maintained < postedMaintenanceInterval {
		return nil
	}
	if err := t.posted.maintain(ctx, t.c.Clock.Now()); err != nil {
		return err
	}
	*maintained = now
	return nil
}

// recordTrial makes the first router after a trial repeat what was sent before it, since another Alertmanager may have
// resolved those alerts at their receivers. It waits until no node sends, so that a rolling restart repeats only once.
func (t *term) recordTrial(ctx context.Context) error {
	sends := func(r ownership.Report) bool { return r.Settings[health.OptionTrial] == "" }
	if t.c.TrialLog == nil || t.trialRecorded || slices.ContainsFunc(t.c.Owners.View().Live, sends) {
		return nil
	}
	err := newNotificationLog(t.c.Store, t.c.Clock).markRepeatsDue(ctx)
	t.trialRecorded = err == nil
	return err
}

func (t *term) setFailure(ctx context.Context, err error) {
	t.mu.Lock()
	isNew := t.mu.failure == nil
	t.mu.failure = err
	t.mu.Unlock()
	if err != nil && isNew && ctx.Err() == nil {
		t.c.Observer.TaskFailed("route alerts", err)
	}
}

// setLost notes rule groups that are missing while nodes fail to report. If all nodes report, the groups are merely not
// evaluated, which is no failure of routing.
func (t *term) setLost(groups int, failed map[string]string) {
	lost := ""
	if groups > 0 && len(failed) > 0 {
		node := slices.Min(slices.Collect(maps.Keys(failed)))
		lost = fmt.Sprintf("the alerts of %d rule groups cannot be collected: node %s: %s", groups, node, failed[node])
	}
	t.mu.Lock()
	isNew := t.mu.lost == "" && lost != ""
	t.mu.lost = lost
	t.mu.Unlock()
	if isNew {
		t.c.Observer.TaskFailed("route alerts", errors.New(lost))
	}
}

func (t *term) awaitNextRound(ctx context.Context) {
	if !outbound.Sleep(ctx, t.c.Timer, roundSpacing) {
		return
	}
	select {
	case <-ctx.Done():
	case <-t.wake:
	case <-t.c.Timer.After(roundInterval - roundSpacing):
	}
}

// Sync implements outbound.RoutingTerm.
func (t *term) Sync(ctx context.Context) ([]routing.Source, error) {
	t.mu.Lock()
	if t.mu.synced == nil {
		t.mu.synced = make(chan struct{})
	}
	synced := t.mu.synced
	t.mu.Unlock()
	select {
	case t.wake <- struct{}{}:
	default:
	}
	select {
	case <-synced:
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.mu.late, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// IsOwner implements outbound.RoutingTerm.
func (t *term) IsOwner() bool { return !t.exiting.Load() && t.c.Owners.Owns(routerTask) }

// IsExiting implements outbound.RoutingTerm.
func (t *term) IsExiting() bool { return t.exiting.Load() }

// BeginAttempt implements outbound.RoutingTerm.
func (t *term) BeginAttempt(key string) func() { return t.c.InFlight.Begin(key) }

// IsStale implements outbound.RoutingTerm.
func (t *term) IsStale(a *routing.Alert) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.mu.stale) > 0 && t.mu.stale[a.Key()]
}

// GroupKeyPrefix implements outbound.RoutingTerm.
func (*term) GroupKeyPrefix() string { return "" }

// LastSent implements outbound.RoutingTerm.
func (t *term) LastSent(ctx context.Context, key string) (routing.LogEntry, error) {
	for t.c.Clock.Monotonic()-t.began < delivery.InFlightMax && t.c.InFlight.Has(key) {
		if !outbound.Sleep(ctx, t.c.Timer, roundSpacing) {
			return routing.LogEntry{}, ctx.Err()
		}
	}
	return t.retry(ctx, func() (routing.LogEntry, error) { return t.log.get(ctx, key) })
}

// Confirm implements outbound.RoutingTerm.
func (t *term) Confirm(ctx context.Context, key string) (routing.LogEntry, error) {
	return t.retry(ctx, func() (routing.LogEntry, error) {
		return delivery.Check(
			func() error { return t.log.probe(ctx, key) },
			func() (routing.LogEntry, error) { return t.log.get(ctx, key) },
		)
	})
}

// retry calls read until it succeeds or ctx ends.
func (t *term) retry(ctx context.Context, read func() (routing.LogEntry, error)) (routing.LogEntry, error) {
	for {
		entry, err := read()
		if err == nil {
			return entry, nil
		}
		t.setFailure(ctx, err)
		if !outbound.Sleep(ctx, t.c.Timer, roundSpacing) {
			return entry, err
		}
	}
}

// Record implements outbound.RoutingTerm.
func (t *term) Record(ctx context.Context, key string, entry routing.LogEntry) {
	t.log.put(ctx, key, entry)
}
