package authz

import (
	"context"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Administered are the use cases that show or change what all series share.
type Administered struct {
	Cluster       inbound.Cluster
	Storage       inbound.Storage
	Running       inbound.Running
	Rules         inbound.Rules
	Dashboards    inbound.Dashboards
	Targets       inbound.Targets
	Notifications inbound.Notifications
}

// Administration refuses every request of callers who may not read, or not store, all series. Scopes keep most of them out
// before.
type Administration struct{ next Administered }

var (
	_ inbound.Cluster       = (*Administration)(nil)
	_ inbound.Storage       = (*Administration)(nil)
	_ inbound.Running       = (*Administration)(nil)
	_ inbound.Rules         = (*Administration)(nil)
	_ inbound.Dashboards    = (*Administration)(nil)
	_ inbound.Targets       = (*Administration)(nil)
	_ inbound.Notifications = (*Administration)(nil)
)

// NewAdministration returns the ports in front of next.
func NewAdministration(next Administered) *Administration { return &Administration{next: next} }

// isWhole reports whether the caller may read and store all series.
func isWhole(ctx context.Context) bool {
	p := inbound.PermissionOf(ctx)
	return p.Reads.IsAll() && p.Writes.IsAll()
}

// ask calls next for callers without limits.
func ask[T any](ctx context.Context, next func(context.Context) (T, error)) (none T, err error) {
	if !isWhole(ctx) {
		return none, errWhole
	}
	return next(ctx)
}

// do is ask for what returns only an error.
func do(ctx context.Context, next func() error) error {
	if !isWhole(ctx) {
		return errWhole
	}
	return next()
}

// Overview implements inbound.Cluster.
func (a *Administration) Overview(ctx context.Context) (inbound.ClusterOverview, error) {
	return ask(ctx, a.next.Cluster.Overview)
}

// AddNode implements inbound.Cluster.
func (a *Administration) AddNode(ctx context.Context, address string) (inbound.AddedNode, error) {
	return ask(ctx, func(ctx context.Context) (inbound.AddedNode, error) { return a.next.Cluster.AddNode(ctx, address) })
}

// RemoveNode implements inbound.Cluster.
func (a *Administration) RemoveNode(ctx context.Context, id cluster.NodeID) (inbound.Removal, error) {
	return ask(ctx, func(ctx context.Context) (inbound.Removal, error) { return a.next.Cluster.RemoveNode(ctx, id) })
}

// Rebalance implements inbound.Cluster.
func (a *Administration) Rebalance(ctx context.Context) (inbound.Rebalance, error) {
	return ask(ctx, a.next.Cluster.Rebalance)
}

// Upgrade implements inbound.Cluster.
func (a *Administration) Upgrade(ctx context.Context) (cluster.FormatLevel, error) {
	return ask(ctx, a.next.Cluster.Upgrade)
}

// ChangeKey implements inbound.Cluster.
func (a *Administration) ChangeKey(ctx context.Context) (inbound.KeyChange, error) {
	return ask(ctx, a.next.Cluster.ChangeKey)
}

// Retention implements inbound.Cluster.
func (a *Administration) Retention(ctx context.Context) (metric.RetentionPolicy, error) {
	return ask(ctx, a.next.Cluster.Retention)
}

// SetRetention implements inbound.Cluster.
func (a *Administration) SetRetention(ctx context.Context, policy metric.RetentionPolicy) error {
	return do(ctx, func() error { return a.next.Cluster.SetRetention(ctx, policy) })
}

// Backlog implements inbound.Cluster.
func (a *Administration) Backlog(ctx context.Context) (inbound.RetentionBacklog, error) {
	return ask(ctx, a.next.Cluster.Backlog)
}

// Expiring implements inbound.Cluster.
func (a *Administration) Expiring(ctx context.Context, policy metric.RetentionPolicy) (inbound.RetentionBacklog, error) {
	return ask(ctx, func(ctx context.Context) (inbound.RetentionBacklog, error) {
		return a.next.Cluster.Expiring(ctx, policy)
	})
}

// Confirm implements inbound.Cluster.
func (a *Administration) Confirm(ctx context.Context, clusterTime metric.Timestamp) error {
	return do(ctx, func() error { return a.next.Cluster.Confirm(ctx, clusterTime) })
}

// Flush implements inbound.Storage.
func (a *Administration) Flush(ctx context.Context) error {
	return do(ctx, func() error { return a.next.Storage.Flush(ctx) })
}

// Verify implements inbound.Storage.
func (a *Administration) Verify(ctx context.Context) (inbound.Verification, error) {
	return ask(ctx, a.next.Storage.Verify)
}

// WriteBackup implements inbound.Storage.
func (a *Administration) WriteBackup(ctx context.Context, to io.Writer) error {
	return do(ctx, func() error { return a.next.Storage.WriteBackup(ctx, to) })
}

// Watch implements inbound.Running, for every caller.
func (a *Administration) Watch(ctx context.Context, timeout time.Duration, q running.Query) (context.Context, func(int64, error) error) {
	return a.next.Running.Watch(ctx, timeout, q)
}

// Queries implements inbound.Running.
func (a *Administration) Queries(ctx context.Context) (none inbound.QueryOverview) {
	if !isWhole(ctx) {
		return none
	}
	return a.next.Running.Queries(ctx)
}

// EndQuery implements inbound.Running.
func (a *Administration) EndQuery(ctx context.Context, id string) error {
	return do(ctx, func() error { return a.next.Running.EndQuery(ctx, id) })
}

// Groups implements inbound.Rules. What an expression says may come from any series.
func (a *Administration) Groups(ctx context.Context) (inbound.RuleOverview, error) {
	return ask(ctx, a.next.Rules.Groups)
}

// Files implements inbound.Rules.
func (a *Administration) Files(ctx context.Context) ([]inbound.RuleFile, error) {
	return ask(ctx, a.next.Rules.Files)
}

// File implements inbound.Rules.
func (a *Administration) File(ctx context.Context, name string) (inbound.RuleFile, error) {
	return ask(ctx, func(ctx context.Context) (inbound.RuleFile, error) { return a.next.Rules.File(ctx, name) })
}

// SetFile implements inbound.Rules. Rules read and write what they like, so they are for callers without limits.
func (a *Administration) SetFile(ctx context.Context, name string, text []byte) (f inbound.RuleFile, added bool, err error) {
	err = do(ctx, func() (err error) { f, added, err = a.next.Rules.SetFile(ctx, name, text); return err })
	return f, added, err
}

// Evaluate implements inbound.Rules.
func (a *Administration) Evaluate(ctx context.Context, req inbound.PastRequest) (inbound.PastReply, error) {
	return ask(ctx, func(ctx context.Context) (inbound.PastReply, error) { return a.next.Rules.Evaluate(ctx, req) })
}

// RemoveFile implements inbound.Rules.
func (a *Administration) RemoveFile(ctx context.Context, name string) error {
	return do(ctx, func() error { return a.next.Rules.RemoveFile(ctx, name) })
}

// Targets implements inbound.Targets.
func (a *Administration) Targets(ctx context.Context) (inbound.TargetOverview, error) {
	return ask(ctx, a.next.Targets.Targets)
}
