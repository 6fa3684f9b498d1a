package retention

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// recentKept is the age up to which the size limit takes no sample.
	recentKept = 48 * time.Hour
	// trimInterval is the time between two checks of the size, and trimRetry the pause after a failure.
	trimInterval, trimRetry = 2 * time.Second, 15 * time.Second
	// trimTimeout bounds a step, which may rewrite all files.
	trimTimeout = time.Hour
	// A step takes several days only if they are estimated at less than 1/stepDivisor of the excess.
	stepDivisor = 16
)

// Files are the shard files of this node.
type Files interface {
	// Usage returns the size of their data, without blocking.
	Usage() archive.Usage
	// Vacuum removes from Usage what compactions have deleted.
	Vacuum(ctx context.Context) error
	// Boundary is that of outbound.ShardReader.
	Boundary(id shard.ID) (archive.Boundary, bool)
}

// Flusher is compaction.Maintainer.
type Flusher interface {
	// Flush returns once all replicas of this node are flushed and compacted.
	Flush(ctx context.Context) error
}

// TrimStore keeps the progress of the size limit in the cluster state.
type TrimStore interface {
	// Trim returns once t is replicated, or with cluster.ErrTrimOutdated.
	Trim(ctx context.Context, t cluster.Trim) error
}

// TrimObserver receives the events of a Trimmer. No method may block.
type TrimObserver interface {
	outbound.TaskObserver
	// DaysTrimmed reports that days leave the shards because this node has more data than the limit.
	DaysTrimmed(to metric.Trimmed, used, limit bytesize.Size)
}

// TrimmerConfig configures a Trimmer.
type TrimmerConfig struct {
	Option    bytesize.Size // RETENTION_SIZE on this node
	View      outbound.ClusterView
	Heartbeat outbound.Heartbeat
	Store     TrimStore
	Proposer  Proposer
	Replicas  outbound.Replication
	Flusher   Flusher
	Files     Files // nil if samples are stored in memory
	Timer     outbound.Timer
	Observer  TrimObserver
}

// Trimmer keeps this node's data within the size limit of the policy, by having the oldest days leave all shards. Run
// it on every node.
type Trimmer struct {
	config   TrimmerConfig
	obstacle atomic.Pointer[string] // why the last step could not trim
	freed    archive.Day            // the days before it have left the files
}

// NewTrimmer returns a trimmer; Run does its work.
func NewTrimmer(c TrimmerConfig) *Trimmer { return &Trimmer{config: c} }

// Run works until ctx ends.
func (t *Trimmer) Run(ctx context.Context) error {
	for wait := trimInterval; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-t.config.Timer.After(wait):
		}
		switch more, err := t.Step(ctx); {
		case err != nil && ctx.Err() == nil:
			t.config.Observer.TaskFailed("apply the retention size", err)
			wait = trimRetry
		case more:
			wait = applyPause
		default:
			wait = trimInterval
		}
	}
}

// Step frees the space of the days that were trimmed, and trims the next one if the node is still over the limit. It
// reports whether another step should follow.
func (t *Trimmer) Step(ctx context.Context) (more bool, err error) {
	if t.UsedRatio() <= 1 {
		t.obstacle.Store(nil)
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	obstacle, err := t.trim(ctx)
	if err != nil {
		obstacle = "freeing space fails: " + fault.From(err).Message()
	}
	t.obstacle.Store(&obstacle)
	return obstacle == "", err
}

func (t *Trimmer) trim(ctx context.Context) (obstacle string, err error) {
	if err := t.config.Heartbeat.Refresh(ctx); err != nil {
		return "", err
	}
	state, times := t.config.View.State(), t.config.Heartbeat.Times()
	now, known := times.Earliest()
	if !known || times.Retention.At == 0 || times.Retention.Young {
		return "a new cluster deletes nothing while its clocks may be wrong; " +
			"wait an hour, or run raftmetrics retention confirm", nil
	}
	policy, archived := state.Retention(), state.Archive()
	first, end := archive.DayOf(policy.Trimmed.ExpiredBefore()), trimEnd(now)
	exhausted := "the last two days are always kept; raise the limit, add nodes or store fewer samples"
	if archived.Enabled() {
		if !t.hasDropped(state) {
			return "the archive has not dropped the oldest day yet; see raftmetrics archive status", nil
		}
		first = archived.Dropped
		if archived.Written < end {
			end = archived.Written
			exhausted = "its days are not archived yet; raise the limit, or archive sooner with raftmetrics archive set"
		}
	}
	if _, some := t.config.Files.Usage().Covering(1, first, end); !some && t.freed == first {
		return exhausted, nil
	}
	if err := t.free(ctx, state, now); err != nil {
		return "", err
	}
	t.freed = first
	usage := t.config.Files.Usage()
	excess := usage.Total() - policy.Size
	if policy.Size == 0 || excess <= 0 {
		return "", nil
	}
	oldest, some := usage.Covering(1, first, end)
	if !some {
		return exhausted, nil
	}
	small, _ := usage.Covering(excess/stepDivisor+1, first, end)
	before := max(oldest, small-1, 1) // Day 0 would mean that nothing is trimmed.
	to := metric.Trimmed{Before: before.Start(), Archived: archived.Enabled()}
	return "", t.commit(ctx, policy, to, usage.Total())
}

// trimEnd returns the first day that the size limit must keep.
func trimEnd(now metric.Timestamp) archive.Day { return archive.DayOf(now - micros(recentKept)) }

// hasDropped reports whether the archive has dropped the trimmed days, and this node's replicas have applied that.
func (t *Trimmer) hasDropped(state *cluster.State) bool {
	archived := state.Archive()
	for _, s := range t.config.Replicas.Shards() {
		if b, open := t.config.Files.Boundary(s.Shard); open && b.Dropped < archived.Boundary().Dropped {
			return false
		}
	}
	return archived.Dropped >= min(archived.Written, archive.DayOf(state.Retention().Trimmed.DropBefore()))
}

// free returns once this node's files have nothing that has expired in a state.
func (t *Trimmer) free(ctx context.Context, state *cluster.State, now metric.Timestamp) error {
	taken := make([]metric.Cutoffs, state.Blueprint().Shards.Count())
	if err := move(ctx, t.config.Proposer, state.Retention().Cutoffs(now), taken); err != nil {
		return err
	}
	var own []shard.ID
	for _, s := range t.config.Replicas.Shards() {
		own = append(own, s.Shard)
	}
	fencing, cancel := context.WithTimeout(ctx, proposalMax)
	defer cancel()
	if err := t.config.Replicas.Fence(fencing, own); err != nil {
		return err
	}
	if err := t.config.Flusher.Flush(ctx); err != nil {
		return err
	}
	return t.config.Files.Vacuum(ctx)
}

func (t *Trimmer) commit(ctx context.Context, p metric.RetentionPolicy, to metric.Trimmed, used bytesize.Size) error {
	ctx, cancel := context.WithTimeout(ctx, proposalMax)
	defer cancel()
	err := t.config.Store.Trim(ctx, cluster.Trim{Epoch: p.Epoch, From: p.Trimmed, To: to})
	if err == nil {
		t.config.Observer.DaysTrimmed(to, used, p.Size)
	} else if fault.From(err).Code() != cluster.ErrTrimOutdated.Code() {
		return err
	}
	return nil
}

// UsedRatio returns, without blocking, the size of this node's data relative to the limit, or 0 without one.
func (t *Trimmer) UsedRatio() float64 {
	limit := t.config.View.State().Retention().Size
	if limit == 0 || t.config.Files == nil {
		return 0
	}
	return float64(t.config.Files.Usage().Total()) / float64(limit)
}

// FindExceeded describes why this node stays over the limit, or returns "".
func (t *Trimmer) FindExceeded() string {
	obstacle := t.obstacle.Load()
	if obstacle == nil || *obstacle == "" {
		return ""
	}
	return fmt.Sprintf("this node has more data than the retention size of %v, and %s",
		t.config.View.State().Retention().Size, *obstacle)
}

// FindIgnored describes an option that differs from the cluster's limit, or returns "".
func (t *Trimmer) FindIgnored() string {
	option, policy := t.config.Option, t.config.View.State().Retention()
	if option == 0 || option == policy.Size {
		return ""
	}
	return fmt.Sprintf("RETENTION_SIZE=%v is not in force, because it applies only to a new cluster; "+
		"raftmetrics retention set --size %[1]v shows what it would delete, and applies it", option)
}
