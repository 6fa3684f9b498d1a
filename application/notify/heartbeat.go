package notify

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// heartbeatInterval is the time between two heartbeats. One that fails is retried after heartbeatRetry.
	heartbeatInterval = time.Minute
	heartbeatRetry    = 5 * time.Second
	// missingEvaluationsMax is how far a healthy group may be behind: some evaluations outlast their interval.
	missingEvaluationsMax = 3
)

var heartbeatTask = ownership.Task{Kind: ownership.Heartbeat}

// RuleOverview shows the rule groups of all nodes.
type RuleOverview interface {
	// Groups is that of inbound.Rules.
	Groups(ctx context.Context) (inbound.RuleOverview, error)
}

// DeliveryChecker is a sender of notifications.
type DeliveryChecker interface {
	// CheckDelivery returns why notifications do not reach their receivers, or nil.
	CheckDelivery(ctx context.Context) error
}

// HeartbeatConfig is what a Heartbeat needs.
type HeartbeatConfig struct {
	Receiver      outbound.HeartbeatReceiver // nil if there is none
	Ownership     outbound.Ownership
	Rules         RuleOverview
	Configuration Configuration
	Senders       []DeliveryChecker
	Clock         outbound.Clock
	Timer         outbound.Timer
	Observer      outbound.TaskObserver
}

// Heartbeat is a dead man's switch: it pings a receiver every minute for as long as people would learn of alerts.
type Heartbeat struct {
	c       HeartbeatConfig
	failure atomic.Pointer[error] // the result of the last ping
}

// NewHeartbeat returns a heartbeat. Call Run on every node.
func NewHeartbeat(c HeartbeatConfig) *Heartbeat { return &Heartbeat{c: c} }

// Run sends heartbeats, while this node owns that task, until ctx ends.
func (h *Heartbeat) Run(ctx context.Context) error {
	if h.c.Receiver == nil {
		<-ctx.Done()
		return nil
	}
	h.c.Ownership.Offer(heartbeatTask.Kind, []uint64{heartbeatTask.ID})
	var next time.Duration
	for {
		if now := h.c.Clock.Monotonic(); now >= next && h.c.Ownership.Owns(heartbeatTask) {
			err := h.beat(ctx)
			if err == nil {
				next = now + heartbeatInterval
			} else if ctx.Err() == nil {
				h.c.Observer.TaskFailed("send the heartbeat", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-h.c.Timer.After(heartbeatRetry):
		}
	}
}

func (h *Heartbeat) beat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, heartbeatInterval/2)
	defer cancel()
	if err := h.Check(ctx); err != nil {
		return err
	}
	err := h.c.Receiver.Ping(ctx)
	h.failure.Store(&err)
	return err
}

// Check returns why some alert would not be raised or delivered, or nil.
func (h *Heartbeat) Check(ctx context.Context) error {
	if failure, found := target.Uncovered(h.c.Configuration.ClusterFailures()); found {
		return errors.New("a part of the monitoring configuration fails: " + failure.String())
	}
	overview, err := h.c.Rules.Groups(ctx)
	if err != nil {
		return err
	}
	if len(overview.Groups) == 0 {
		return errors.New("there are no rules")
	}
	for _, g := range overview.Groups {
		if g.Node == "" || g.Missing > missingEvaluationsMax {
			return fmt.Errorf("the group %s is not evaluated on time", g.Key())
		}
	}
	if overview.Unsent != "" {
		return errors.New("no Alertmanager accepts alerts: " + overview.Unsent)
	}
	for kind := range ownership.Kinds {
		if h.c.Ownership.Unassigned(kind) {
			return errors.New("some targets or rule groups have no node; see monitoring_unassigned in /health")
		}
	}
	for _, sender := range h.c.Senders {
		if err := sender.CheckDelivery(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Failure returns why the last ping failed, or nil if it succeeded or another node sends the heartbeat.
func (h *Heartbeat) Failure() error {
	if err := h.failure.Load(); err != nil && h.c.Ownership.Owns(heartbeatTask) {
		return *err
	}
	return nil
}
