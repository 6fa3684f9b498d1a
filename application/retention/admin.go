package retention

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// refreshMax bounds the wait for the cluster's policy and time.
const refreshMax = 5 * time.Second

const (
	// applyMax bounds the wait for all shards to take a change. Elections are shorter.
	applyMax = 5 * time.Second
	// applyPause is the time between two proposals to a shard that has no leader yet.
	applyPause = 100 * time.Millisecond
)

// errPending is for a change that not all shards have taken.
var errPending = fault.New(fault.Unavailable, "retention_pending",
	"the retention was changed, but some shards have not applied it yet; the cluster retries, "+
		"and until then they keep samples as before")

// PolicyStore keeps the policy in the cluster state.
type PolicyStore interface {
	// Policy returns the policy as this node knows it.
	Policy(ctx context.Context) (metric.RetentionPolicy, error)
	// ReplacePolicy returns once the policy is replicated and this node knows it.
	ReplacePolicy(ctx context.Context, policy metric.RetentionPolicy) error
	// StoreConfirmed returns once later leaders will know the confirmed time.
	StoreConfirmed(ctx context.Context, at metric.Timestamp) error
}

// AdminConfig configures an Admin.
type AdminConfig struct {
	Store     PolicyStore
	Shards    int // of the cluster
	Policy    Policy
	Heartbeat outbound.Heartbeat
	Proposer  Proposer
	Timer     outbound.Timer
	Queries   inbound.Queries
	Selectors SelectorParser
	// Self, View and Files serve the preview of a size limit. Files is nil if samples are stored in memory.
	Self  cluster.NodeID
	View  outbound.ClusterView
	Files outbound.SpaceMeter
	// Flusher brings the samples in memory into Files, which the preview measures.
	Flusher Flusher
}

// Admin is the part of inbound.Cluster that concerns retention. A change is in effect on all shards when it is
// acknowledged. A Keeper would apply it too, but a moment later, and until then shards would reject samples that the
// new policy keeps.
type Admin struct {
	config   AdminConfig
	mistaken atomic.Pointer[string] // see MistakenPattern
}

// NewAdmin returns an administration of retention that changes the policy in c.Store.
func NewAdmin(c AdminConfig) *Admin { return &Admin{config: c} }

// Retention implements inbound.Cluster. An import skips what the policy does not keep, so it must show a change through
// another node.
func (a *Admin) Retention(ctx context.Context) (metric.RetentionPolicy, error) {
	_ = a.config.Heartbeat.Refresh(ctx) // The policy is needed without a leader, too.
	return a.config.Store.Policy(ctx)
}

// SetRetention implements inbound.Cluster. In addition to the errors of ReplacePolicy it returns Unavailable with code
// retention_pending where the policy is changed and some shards do not follow it yet, and the errors of checkPatterns.
func (a *Admin) SetRetention(ctx context.Context, policy metric.RetentionPolicy) error {
	if err := a.checkPatterns(ctx, policy); err != nil {
		return err
	}
	if err := a.config.Store.ReplacePolicy(ctx, policy); err != nil {
		return err
	}
	return a.apply(ctx)
}

// Confirm implements inbound.Cluster.
func (a *Admin) Confirm(ctx context.Context, clusterTime metric.Timestamp) error {
	if err := a.config.Heartbeat.Confirm(ctx, clusterTime); err != nil {
		return err
	}
	if err := a.config.Store.StoreConfirmed(ctx, clusterTime); err != nil {
		return err
	}
	return a.apply(ctx)
}

// apply gives all shards the cut-offs as of now.
func (a *Admin) apply(ctx context.Context) error {
	now, err := a.refresh(ctx)
	if err != nil {
		return errPending.WithCause(err)
	}
	late, taken := a.config.Timer.After(applyMax), make([]metric.Cutoffs, a.config.Shards)
	for {
		if err = move(ctx, a.config.Proposer, a.config.Policy.Retention().Cutoffs(now), taken); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errPending.WithCause(err)
		case <-late:
			return errPending.WithCause(err)
		case <-a.config.Timer.After(applyPause):
		}
	}
}

// CutoffAge returns the age in seconds of the default cut-off, which is a whole hour, or 0 if nothing expires.
func (a *Admin) CutoffAge() float64 {
	now, ok := a.config.Heartbeat.Times().Earliest()
	if !ok {
		return 0
	}
	before := a.config.Policy.Retention().Cutoffs(now).Default
	if before == metric.TimestampMin {
		return 0
	}
	return (time.Duration(now-before) * time.Microsecond).Seconds()
}

// refresh waits until this node knows the change, for an equal policy may have held before it, and returns the
// cluster's time, which a node that has just started does not know.
func (a *Admin) refresh(ctx context.Context) (metric.Timestamp, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshMax)
	defer cancel()
	for {
		err := a.config.Heartbeat.Refresh(ctx)
		if now, ok := a.config.Heartbeat.Times().Earliest(); ok && err == nil {
			return now, nil
		}
		if ctx.Err() != nil {
			return 0, errors.Join(err, context.Cause(ctx))
		}
	}
}
