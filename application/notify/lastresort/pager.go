// Package lastresort sends the page of last resort: a built-in alert that says that the cluster cannot raise any other.
// It needs no quorum and no disk. application/notify/DESIGN.md gives the reasons.
package lastresort

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// AlertName is the name of the alert.
	AlertName = "RaftMetricsMonitoringDown"
	// tick is the interval of all loops but that of the probes.
	tick = time.Second
	// resolveAfter is how long an outage must be over before the alert resolves.
	resolveAfter = 10 * time.Second
)

// Evaluator is the part of rules.Evaluator that shows its progress.
type Evaluator interface {
	// Stalled returns, without blocking, the groups that this node fails to evaluate and that no other node owns.
	Stalled() []rule.Stall
}

// Owners is the part of owners.Tracker that shows what all nodes report.
type Owners interface {
	// View returns the current view, without blocking.
	View() *ownership.View
}

// PageStore keeps a firing page for the node's next process, which must resolve it. Paging does not depend on it.
type PageStore interface {
	// SavePage stores the page of a node, or removes it if summary is empty. "" is this node. It may block.
	SavePage(node, summary string, fired time.Time) error
	// Page returns the stored page, or an empty summary.
	Page(node string) (summary string, fired time.Time)
	// InheritedPages returns the other nodes with a stored page: this node was recovered from their directories.
	InheritedPages() []string
}

// Config is what a Pager needs.
type Config struct {
	Self          cluster.NodeID
	Prober        Prober
	Evaluator     Evaluator
	Owners        Owners
	Webhook       outbound.Webhook // nil if there is none
	Alertmanagers outbound.Alertmanagers
	Router        outbound.AlertRouter
	Decorator     outbound.AlertDecorator
	Silencer      outbound.Silencer
	Store         PageStore
	Clock         outbound.Clock
	Timer         outbound.Timer
	Observer      outbound.TaskObserver
}

// Pager watches its node, and sends the alert to every kind of receiver. It is safe for concurrent use.
type Pager struct {
	c        Config
	detector *detector
	// inherited is the node whose page this pager only resolves, or "".
	inherited string
	// page is the newest state of the alert, or nil if it has never fired. Each state has a pointer of its own.
	page       atomic.Pointer[notification.Notification]
	lastOutage time.Duration // monotonic; belongs to update
}

// New returns a pager.
func New(c Config) *Pager { return &Pager{c: c, detector: newDetector(&c)} }

// IsStoring returns the field Storing of ownership.Status, without blocking.
func (p *Pager) IsStoring() bool { return p.detector.isStoring() }

// Outage returns, without blocking, why the alert fires, or nil.
func (p *Pager) Outage() error {
	if page := p.page.Load(); page != nil && page.Fires() {
		return errors.New(page.Annotations["summary"])
	}
	return nil
}

// Run watches and pages until ctx ends. It does nothing until the node has a receiver. Each kind of receiver has its
// own loop, so that one that hangs delays no other.
func (p *Pager) Run(ctx context.Context) error {
	for p.c.Webhook == nil && p.c.Alertmanagers.Count() == 0 && p.c.Router.Config().Generation == 0 {
		if !outbound.Sleep(ctx, p.c.Timer, tick) {
			return nil
		}
	}
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		p.detector.probe(ctx)
		for outbound.Sleep(ctx, p.c.Timer, probeInterval) {
			p.detector.probe(ctx)
		}
	})
	for _, node := range p.c.Store.InheritedPages() {
		heir := &Pager{c: p.c, detector: p.detector, inherited: node}
		loops.Go(func() { heir.notify(ctx, func() string { return "" }) })
	}
	p.notify(ctx, p.detector.check)
	return nil
}

// notify sends the alert until ctx ends, beginning with the stored page. check returns the cause of an outage, or "".
func (p *Pager) notify(ctx context.Context, check func() string) {
	if summary, fired := p.c.Store.Page(p.inherited); summary != "" {
		p.lastOutage = p.c.Clock.Monotonic()
		p.fire(summary, fired)
	}
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { p.save(ctx) })
	loops.Go(func() { p.sendToAlertmanagers(ctx) })
	loops.Go(func() { p.route(ctx) })
	if p.c.Webhook != nil {
		loops.Go(func() { p.sendToWebhook(ctx) })
	}
	for outbound.Sleep(ctx, p.c.Timer, tick) {
		p.update(check())
	}
}

// instance returns the node that the alert is about.
func (p *Pager) instance() string { return cmp.Or(p.inherited, p.c.Self.String()) }

// save keeps the store up to date.
func (p *Pager) save(ctx context.Context) {
	var saved *notification.Notification
	for outbound.Sleep(ctx, p.c.Timer, tick) {
		page := p.page.Load()
		if page == saved {
			continue
		}
		summary := ""
		if page.Fires() {
			summary = page.Annotations["summary"]
		}
		if err := p.c.Store.SavePage(p.inherited, summary, page.Fired); err != nil {
			p.c.Observer.TaskFailed("note the page of last resort for the next start", err)
			continue
		}
		saved = page
	}
}

// update fires or resolves the alert. cause is that of the outage, or "".
func (p *Pager) update(cause string) {
	page := p.page.Load()
	fires := page != nil && page.Fires()
	now := p.c.Clock.Monotonic()
	if cause != "" || !p.detector.hasStarted() {
		p.lastOutage = now
	}
	switch {
	case !fires && cause != "":
		// It starts with the outage, so that group_wait does not add to the minute.
		p.fire(p.c.Self.String()+" "+cause, p.c.Clock.Now().UTC().Add(-outageAfter).Truncate(time.Millisecond))
	case fires && now-p.lastOutage >= resolveAfter:
		resolved := *page
		resolved.Ended = p.c.Clock.Now().UTC()
		if resolved.Ended.Before(resolved.Fired) { // the clock was set back, and Alertmanagers would reject that
			resolved.Ended = resolved.Fired
		}
		p.page.Store(&resolved)
	}
}

func (p *Pager) fire(summary string, since time.Time) {
	identity := map[string]string{
		"alertname": AlertName, "severity": "critical", "job": "raftmetrics", "instance": p.instance(),
	}
	labels, keep := p.c.Decorator.Labels(identity)
	if !keep || len(labels) == 0 {
		return
	}
	p.page.Store(&notification.Notification{
		Group: AlertName, Identity: identity, Labels: labels,
		Annotations: map[string]string{
			"summary":     summary,
			"description": "No other node is known to have taken over, so alerts may be missing. See GET /health.",
		},
		Fired:  since,
		Source: p.c.Decorator.GeneratorURL(`up{job="raftmetrics"}`),
	})
}
