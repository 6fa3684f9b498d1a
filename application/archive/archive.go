// Package archive moves old days from the shards to an object store, and keeps them there as long as they count.
//
// Archiver does that on the meta group's leader. Admin serves the operator. Retainer hides in the archive what shards
// expire. ShardSource reads days from the shards. DESIGN.md lists every way to lose a sample, and what prevents it.
package archive

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// Cluster is the replicated state of the cluster.
type Cluster interface {
	// State returns, at once, the newest state that this node knows.
	State() *cluster.State
	// Changed returns a channel that is closed at the next change of State.
	Changed() <-chan struct{}
	// Fence makes State at least as new as the leader's was at the call.
	Fence(ctx context.Context) error
	// ChangeArchive returns once State shows the change. After an error it may still be applied.
	ChangeArchive(ctx context.Context, c archive.Change) error
}

// Shards are all shards of the cluster, without the archive. Reads are linearizable and omit the cluster's own metrics.
type Shards interface {
	// Bound returns once every shard has applied the boundary.
	Bound(ctx context.Context, b archive.Boundary) error
	// First returns the first day with samples from first until before end, or end if there is none.
	First(ctx context.Context, first, end archive.Day) (archive.Day, error)
	// Read returns the samples of a day.
	Read(day archive.Day) outbound.SeriesSource
}

// Nodes are the nodes of the cluster.
type Nodes interface {
	// ReadManifest returns once each live node has read the manifest with its own mounts and credentials. It works on
	// the meta group's leader.
	ReadManifest(ctx context.Context, url string, v archive.Version) error
	// ReadManifestOn is ReadManifest for the given nodes, live or not. It works on any node.
	ReadManifestOn(ctx context.Context, nodes []cluster.NodeID, url string, v archive.Version) error
}

// Time is the retention time, see retention.Time.
type Time interface {
	// RetentionTime returns false unless this node leads the meta group.
	RetentionTime() (metric.Timestamp, bool)
	// Young reports whether the cluster is so new that its clocks may still be corrected.
	Young() bool
}

// Config is what an Archiver and an Admin need.
type Config struct {
	// Initial are the node's options. They apply if the cluster never had an archive.
	Initial  archive.Settings
	Cluster  Cluster
	Shards   Shards
	Loader   Loader
	Nodes    Nodes
	Stores   outbound.ObjectStores
	Prober   outbound.StoreProber
	Files    outbound.ArchiveFiles
	Time     Time
	Replies  outbound.LeaderReplies
	Refresh  func(context.Context) error // that of outbound.Heartbeat; unlike a fence, it writes nothing
	Clock    outbound.Clock
	Timer    outbound.Timer
	Entropy  outbound.Entropy
	Observer outbound.TaskObserver
	Watchdog progress.Watchdog // may be nil
}

func (c *Config) state() archive.State { return c.Cluster.State().Archive() }

// step commits a step that was decided on the state from.
func (c *Config) step(ctx context.Context, from archive.State, s archive.Step) error {
	s.After = from.Step
	return c.Cluster.ChangeArchive(ctx, archive.Change{Step: &s})
}

// check reads a version back, and records in the state whether it is damaged.
func (c *Config) check(ctx context.Context, s archive.State, v archive.Version) error {
	err := c.Files.Verify(ctx, s.URL, v)
	if isDamage(err) && v.Day >= s.Dropped { // The error's own advice is for a day that only the store has.
		f := fault.From(err)
		finding, _, _ := strings.Cut(f.Message(), "; ")
		err = f.WithKindAndMessage(f.Kind(), finding+"; "+damageAdvice(s, v.Day))
	}
	return c.noteDamage(ctx, s, v, err)
}

// noteDamage records the result of reading a version, and returns it. A store that is out of reach proves nothing.
func (c *Config) noteDamage(ctx context.Context, s archive.State, v archive.Version, result error) error {
	damaged := isDamage(result)
	if result != nil && !damaged || damaged == slices.Contains(s.Damaged, v.Day) {
		return result
	}
	checked := archive.Checked{Version: v, Damaged: damaged}
	return errors.Join(result, c.Cluster.ChangeArchive(ctx, archive.Change{Checked: &checked}))
}

func isDamage(err error) bool { return outbound.IsArchiveDamage(err) }

func hasCode(err error, code string) bool { return err != nil && fault.From(err).Code() == code }

// olderThan returns the first day whose end is less than age ago.
func olderThan(age time.Duration, now metric.Timestamp) archive.Day {
	return archive.DayOf(now - metric.Timestamp(age.Microseconds()))
}
