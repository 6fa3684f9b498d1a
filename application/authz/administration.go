package authz

import (
	"context"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// UseCases are the use cases that show or change cluster-wide state.
type UseCases struct {
	Cluster       inbound.Cluster
	Storage       inbound.Storage
	Running       inbound.Running
	Rules         inbound.Rules
	Dashboards    inbound.Dashboards
	Targets       inbound.Targets
	Notifications inbound.Notifications
}

// Administration rejects every request of callers who may not both read and write all series, except for reads of
// the dashboards that are shared with them. Token scopes keep most such callers out earlier.
type Administration struct{ next UseCases }

var (
	_ inbound.Cluster       = (*Administration)(nil)
	_ inbound.Storage       = (*Administration)(nil)
	_ inbound.Running       = (*Administration)(nil)
	_ inbound.Rules         = (*Administration)(nil)
	_ inbound.Dashboards    = (*Administration)(nil)
	_ inbound.Targets       = (*Administration)(nil)
	_ inbound.Notifications = (*Administration)(nil)
)

// NewAdministration returns the ports that guard next.
func NewAdministration(next UseCases) *Administration { return &Administration{next: next} }

// guard calls next if the caller is unrestricted.
func guard[T any](ctx context.Context, next func(context.Context) (T, error)) (none T, err error) {
	if err := requireUnrestricted(ctx); err != nil {
		return none, err
	}
	return next(ctx)
}

// guardErr is guard for calls that return only an error.
func guardErr(ctx context.Context, next func() error) error {
	if err := requireUnrestricted(ctx); err != nil {
		return err
	}
	return next()
}

// Overview implements inbound.Cluster.
func (a *Administration) Overview(ctx context.Context) (inbound.ClusterOverview, error) {
	return guard(ctx, a.next.Cluster.Overview)
}

// AddNode implements inbound.Cluster.
func (a *Administration) AddNode(ctx context.Context, address string) (inbound.AddedNode, error) {
	return guard(ctx, func(ctx context.Context) (inbound.AddedNode, error) {
		return a.next.Cluster.AddNode(ctx, address)
	})
}

// RemoveNode implements inbound.Cluster.
func (a *Administration) RemoveNode(ctx context.Context, id cluster.NodeID) (inbound.Removal, error) {
	return guard(ctx, func(ctx context.Context) (inbound.Removal, error) { return a.next.Cluster.RemoveNode(ctx, id) })
}

// Rebalance implements inbound.Cluster.
func (a *Administration) Rebalance(ctx context.Context) (inbound.Rebalance, error) {
	return guard(ctx, a.next.Cluster.Rebalance)
}

// Upgrade implements inbound.Cluster.
func (a *Administration) Upgrade(ctx context.Context) (cluster.FormatLevel, error) {
	return guard(ctx, a.next.Cluster.Upgrade)
}

// ChangeKey implements inbound.Cluster.
func (a *Administration) ChangeKey(ctx context.Context) (inbound.KeyChange, error) {
	return guard(ctx, a.next.Cluster.ChangeKey)
}

// Retention implements inbound.Cluster.
func (a *Administration) Retention(ctx context.Context) (metric.RetentionPolicy, error) {
	return guard(ctx, a.next.Cluster.Retention)
}

// SetRetention implements inbound.Cluster.
func (a *Administration) SetRetention(ctx context.Context, policy metric.RetentionPolicy) error {
	return guardErr(ctx, func() error { return a.next.Cluster.SetRetention(ctx, policy) })
}

// Backlog implements inbound.Cluster.
func (a *Administration) Backlog(ctx context.Context, without cluster.NodeID) (inbound.RetentionBacklog, error) {
	return guard(ctx, func(ctx context.Context) (inbound.RetentionBacklog, error) {
		return a.next.Cluster.Backlog(ctx, without)
	})
}

// Expiring implements inbound.Cluster.
func (a *Administration) Expiring(
	ctx context.Context, policy metric.RetentionPolicy,
) (inbound.RetentionBacklog, error) {
	return guard(ctx, func(ctx context.Context) (inbound.RetentionBacklog, error) {
		return a.next.Cluster.Expiring(ctx, policy)
	})
}

// Confirm implements inbound.Cluster.
func (a *Administration) Confirm(ctx context.Context, clusterTime metric.Timestamp) error {
	return guardErr(ctx, func() error { return a.next.Cluster.Confirm(ctx, clusterTime) })
}

// Flush implements inbound.Storage.
func (a *Administration) Flush(ctx context.Context) error {
	return guardErr(ctx, func() error { return a.next.Storage.Flush(ctx) })
}

// Verify implements inbound.Storage.
func (a *Administration) Verify(ctx context.Context) (inbound.Verification, error) {
	return guard(ctx, a.next.Storage.Verify)
}

// WriteIncrement implements inbound.Storage.
func (a *Administration) WriteIncrement(ctx context.Context, base shard.Base, to io.Writer) error {
	return guardErr(ctx, func() error { return a.next.Storage.WriteIncrement(ctx, base, to) })
}

// WriteBackup implements inbound.Storage.
func (a *Administration) WriteBackup(ctx context.Context, to io.Writer) error {
	return guardErr(ctx, func() error { return a.next.Storage.WriteBackup(ctx, to) })
}

// Watch implements inbound.Running, for every caller.
func (a *Administration) Watch(
	ctx context.Context, timeout time.Duration, q running.Query,
) (context.Context, func(int64, error) error) {
	return a.next.Running.Watch(ctx, timeout, q)
}

// Queries implements inbound.Running.
func (a *Administration) Queries(ctx context.Context) (none inbound.QueryOverview) {
	if requireUnrestricted(ctx) != nil {
		return none
	}
	return a.next.Running.Queries(ctx)
}

// EndQuery implements inbound.Running.
func (a *Administration) EndQuery(ctx context.Context, id string) error {
	return guardErr(ctx, func() error { return a.next.Running.EndQuery(ctx, id) })
}

// Groups implements inbound.Rules. The results of rules may come from any series.
func (a *Administration) Groups(ctx context.Context) (inbound.RuleOverview, error) {
	return guard(ctx, a.next.Rules.Groups)
}

// Files implements inbound.Rules.
func (a *Administration) Files(ctx context.Context) ([]inbound.RuleFile, error) {
	return guard(ctx, a.next.Rules.Files)
}

// File implements inbound.Rules.
func (a *Administration) File(ctx context.Context, name string) (inbound.RuleFile, error) {
	return guard(ctx, func(ctx context.Context) (inbound.RuleFile, error) { return a.next.Rules.File(ctx, name) })
}

// SetFile implements inbound.Rules. Rules can read and write any series, so only unrestricted callers may set them.
func (a *Administration) SetFile(
	ctx context.Context, name string, text []byte,
) (f inbound.RuleFile, added bool, err error) {
	err = guardErr(ctx, func() (err error) { f, added, err = a.next.Rules.SetFile(ctx, name, text); return err })
	return f, added, err
}

// Backfill implements inbound.Rules.
func (a *Administration) Backfill(ctx context.Context, req inbound.BackfillRequest) (inbound.BackfillReply, error) {
	return guard(ctx, func(ctx context.Context) (inbound.BackfillReply, error) {
		return a.next.Rules.Backfill(ctx, req)
	})
}

// RemoveFile implements inbound.Rules.
func (a *Administration) RemoveFile(ctx context.Context, name string) error {
	return guardErr(ctx, func() error { return a.next.Rules.RemoveFile(ctx, name) })
}

// SetGroup implements inbound.Rules.
func (a *Administration) SetGroup(ctx context.Context, file string, text []byte) (string, error) {
	return guard(ctx, func(ctx context.Context) (string, error) { return a.next.Rules.SetGroup(ctx, file, text) })
}

// RemoveGroup implements inbound.Rules.
func (a *Administration) RemoveGroup(ctx context.Context, file, group string) error {
	return guardErr(ctx, func() error { return a.next.Rules.RemoveGroup(ctx, file, group) })
}

// EditRule implements inbound.Rules.
func (a *Administration) EditRule(ctx context.Context, file string, edit rule.Edit) error {
	return guardErr(ctx, func() error { return a.next.Rules.EditRule(ctx, file, edit) })
}

// Targets implements inbound.Targets.
func (a *Administration) Targets(ctx context.Context) (inbound.TargetOverview, error) {
	return guard(ctx, a.next.Targets.Targets)
}
