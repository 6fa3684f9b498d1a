package notify

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// beatEvery is the time between two beats. What fails is tried again after beatRetry.
	beatEvery = time.Minute
	beatRetry = 5 * time.Second
	// missingMax is how many evaluations of a group may be due while all is well: some take longer than their interval.
	missingMax = 3
	// owedMax is how long a notice may wait for the webhook while all is well.
	owedMax = 5 * time.Minute
)

// PulseConfig is what a Pulse needs.
type PulseConfig struct {
	// Leads reports whether this node is the one that beats.
	Leads func() bool
	// Groups returns what all nodes evaluate, and whether their alerts go out.
	Groups func(ctx context.Context) (inbound.RuleOverview, error)
	// Delivering returns why the webhook does not get notices, or nil.
	Delivering func(ctx context.Context) error
	// Beat calls the address of the heartbeat.
	Beat   func(ctx context.Context) error
	Clock  outbound.Clock
	Timer  outbound.Timer
	Report func(action string, err error)
}

// Pulse calls an address each minute while people would learn of alerts. Somebody outside notices when that ends.
type Pulse struct {
	c       PulseConfig
	failure atomic.Pointer[error] // the result of the last call
}

// NewPulse returns a pulse. Run it on every node.
func NewPulse(c PulseConfig) *Pulse { return &Pulse{c: c} }

// Run beats until ctx ends.
func (p *Pulse) Run(ctx context.Context) error {
	next := time.Duration(0)
	for {
		if now := p.c.Clock.Monotonic(); now >= next && p.c.Leads() {
			if err := p.beat(ctx); err == nil {
				next = now + beatEvery
			} else if ctx.Err() == nil {
				p.c.Report("call the address of the heartbeat", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.c.Timer.After(beatRetry):
		}
	}
}

// beat calls the address if all is well.
func (p *Pulse) beat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, beatEvery/2)
	defer cancel()
	all, err := p.c.Groups(ctx)
	if err != nil {
		return err
	}
	if len(all.Groups) == 0 {
		return errors.New("there are no rules")
	}
	for _, g := range all.Groups {
		if g.Node == "" || g.Missing > missingMax {
			return fmt.Errorf("the group %s is not evaluated in time", g.Key())
		}
	}
	if all.Unsent != "" {
		return errors.New("no Alertmanager takes alerts: " + all.Unsent)
	}
	if err := p.c.Delivering(ctx); err != nil {
		return err
	}
	err = p.c.Beat(ctx)
	p.failure.Store(&err)
	return err
}

// Failure returns why the last call of the address failed, or nil if it succeeded or another node makes the calls.
func (p *Pulse) Failure() error {
	if err := p.failure.Load(); err != nil && p.c.Leads() {
		return *err
	}
	return nil
}

// Unsent returns why no Alertmanager takes what this node sends, or "". One that does is enough.
func (n *Notifier) Unsent() string {
	failing := n.c.Alertmanagers.Failing()
	if len(failing) == 0 || len(failing) < n.c.Alertmanagers.Count() {
		return ""
	}
	return failing[0].Err.Error()
}

// Delivering returns why the webhook does not get notices of some node, or nil. It reads from a majority of the ledger's copies.
func (n *Notifier) Delivering(ctx context.Context) error {
	entries, err := n.c.Ledger.read(ctx, subject{})
	if err != nil {
		return err
	}
	now := n.c.Clock.Now()
	for of, e := range entries {
		if e.Phase == notification.Owed && now.Sub(e.at.Time()) > owedMax && !n.c.Silenced(labelsOf(of.alert)) {
			return fault.New(fault.Unavailable, "notice_owed", "the webhook has not taken a notice for minutes")
		}
	}
	return nil
}
