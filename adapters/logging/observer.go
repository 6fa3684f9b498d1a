package logging

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Observer = Observer{}

// Observer logs the events of use cases.
type Observer struct {
	Logger    zerolog.Logger
	Clock     outbound.Clock
	BackupDir string // where scheduled backups go
}

// TaskFailed implements outbound.TaskObserver.
func (o Observer) TaskFailed(action string, err error) {
	o.Logger.Warn().Err(err).Str("action", action).Msg("a cluster task failed and is retried")
}

// JoinWaiting implements outbound.Observer.
func (o Observer) JoinWaiting(self cluster.Node, reason string) {
	o.Logger.Info().Str("address", self.Address()).Str("reason", reason).Msg("waiting to join a cluster")
}

// DiskSpaceWaiting implements outbound.Observer.
func (o Observer) DiskSpaceWaiting(reason string) { o.Logger.Error().Msg("the node " + reason) }

// NodeUnreachable implements outbound.Observer.
func (o Observer) NodeUnreachable(advice string) { o.Logger.Warn().Msg(advice) }

// NodeReachable implements outbound.Observer.
func (o Observer) NodeReachable(address string) {
	o.Logger.Info().Str("address", address).Msg("other nodes reach this node again")
}

// NodeRelocated implements outbound.Observer.
func (o Observer) NodeRelocated(node cluster.Node, address string) {
	o.Logger.Warn().Stringer("moved", node.ID()).Str("from", node.Address()).Str("to", address).
		Msg("a node did not respond at its address in the cluster, but at another one, which the cluster now uses")
}

// NodeNotFound implements outbound.Observer.
func (o Observer) NodeNotFound(address string, err error) {
	o.Logger.Warn().Err(err).Str("address", address).Msg("no node responds at an address that was to be added")
}

// FlushFailed implements outbound.Observer.
func (o Observer) FlushFailed(id shard.ID, err error) {
	o.Logger.Error().Err(err).Stringer("shard", id).Msg("flush failed")
}

// CompactionFailed implements outbound.Observer.
func (o Observer) CompactionFailed(id shard.ID, err error) {
	o.Logger.Warn().Err(err).Stringer("shard", id).Msg("merge failed")
}

// FlushesAbandoned implements outbound.Observer.
func (o Observer) FlushesAbandoned(shards int) {
	o.Logger.Warn().Int("shards", shards).
		Msg("the stop did not wait for all flushes; nothing is lost, the next start replays the log")
}

// BackupEnded implements outbound.Observer.
func (o Observer) BackupEnded(began time.Time, err error) {
	if err != nil && fault.From(err).Code() == "backup_folder_problem" {
		o.Logger.Warn().
			Err(err).
			Str("directory", o.BackupDir).
			Msg("scheduled backup made, but its folder has a problem")
		return
	}
	if err != nil && fault.From(err).Code() == "backup_unerased" {
		o.Logger.Warn().
			Err(err).
			Str("directory", o.BackupDir).
			Msg("scheduled backup made, but it may hold deleted samples")
		return
	}
	if err != nil {
		o.Logger.Error().Err(err).Str("directory", o.BackupDir).Msg("the scheduled backup failed; it is tried again")
		return
	}
	o.Logger.Info().Str("directory", o.BackupDir).Stringer("took", o.Clock.Now().Sub(began).Round(time.Millisecond)).
		Msg("scheduled backup made")
}

// ProblemChanged logs a problem of /health that has begun or is over.
func (o Observer) ProblemChanged(p inbound.Problem, over bool) {
	if over {
		o.Logger.Info().Str("problem", p.Code).Stringer("lasted", o.Clock.Now().Sub(p.Since).Round(time.Second)).
			Msg("a problem is over")
		return
	}
	level := zerolog.WarnLevel
	switch {
	case p.Rejects:
		level = zerolog.ErrorLevel
	case p.Informational:
		level = zerolog.InfoLevel
	}
	o.Logger.WithLevel(level).Str("problem", p.Code).Msg(p.Message)
}

// DaysTrimmed implements retention.TrimObserver.
func (o Observer) DaysTrimmed(to metric.Trimmed, used, limit bytesize.Size) {
	o.Logger.Info().Stringer("before", to.Before).Bool("archived", to.Archived).Int64("bytes", int64(used)).
		Stringer("limit", limit).Msg("the oldest days leave the shards, because this node is over the retention size")
}

// RuleGroupWaits implements outbound.Observer.
func (o Observer) RuleGroupWaits(group rule.Key, w rule.Wait) {
	event := o.Logger.Info().Stringer("group", group)
	if w.IsForGroup() {
		event.Stringer("awaited", w.Group).
			Msg("a rule group waits for another group to record the results that it reads")
		return
	}
	event.Str("selector", w.Selector).Time("deadline", w.Deadline).
		Msg("a rule group waits for pushed series to return after an outage")
}

// RuleFilesFailed implements outbound.Observer.
func (o Observer) RuleFilesFailed(err error) {
	o.Logger.Error().Err(err).Msg("a rule file of the cluster cannot be read")
}

// SamplesNotSent implements outbound.SendingObserver.
func (o Observer) SamplesNotSent(destination, reason string) {
	o.Logger.Warn().Str("destination", destination).Str("reason", reason).Msg("remote_write has lost samples")
}
