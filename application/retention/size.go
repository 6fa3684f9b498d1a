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
	// A node that could not trim measures again when its data has changed by 1/remeasureDivisor of the limit.
	remeasureDivisor = 256
)

// Flusher is compaction.Maintainer.
type Flusher interface {
	// Flush returns once all replicas of this node are flushed and compacted.
	Flush(ctx context.Context) error
}

// TrimStore keeps the progress of the size limit in the cluster state.
type TrimStore interface {
	// Trim returns once t is replicated, or with cluster.ErrTrimOutdated.
	Trim(ctx context.Context, t cluster.Trim) error
	// StoreCounted returns once c is replicated.
	StoreCounted(ctx context.Context, c cluster.Counted) error
}

// TrimObserver receives the events of a Trimmer. No method may block.
type TrimObserver interface {
	outbound.TaskObserver
	// DaysTrimmed reports that days leave the shards because this node has more data than the limit.
	DaysTrimmed(to metric.Trimmed, used, limit bytesize.Size)
}

// TrimmerConfig configures a Trimmer.
type TrimmerConfig struct {
	Self      cluster.NodeID
	View      outbound.ClusterView
	Heartbeat outbound.Heartbeat
	Store     TrimStore
	Proposer  Proposer
	Replicas  outbound.Replication
	Flusher   Flusher
	Files     outbound.SpaceMeter // nil if samples are stored in memory
	Timer     outbound.Timer
	Observer  TrimObserver
}

// Trimmer keeps this node's history within the size limit of the policy, by having the oldest days leave all shards.
// Run it on every node.
type Trimmer struct {
	config   TrimmerConfig
	obstacle atomic.Pointer[string] // why the last step could not trim
	counted  countedReplicas
	idleIn   situation // in which the last measurement left nothing to do
}

// situation is what the result of a measurement depends on. Measuring rewrites files, so it is not repeated in vain.
type situation struct {
	epoch uint64 // of the cluster state
	today archive.Day
	used  int // in 1/remeasureDivisor of the limit; 0 if no day can be taken anyway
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
	state := t.config.View.State()
	t.counted.observe(state, t.config.Self)
	if err := t.storeCounted(ctx, state); err != nil {
		t.report("updating the cluster state fails: " + fault.From(err).Message())
		return false, err
	}
	if !t.needsMeasuring(state) {
		t.report("")
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	if more, err = t.trim(ctx); err != nil {
		t.report("freeing space fails: " + fault.From(err).Message())
	}
	return more, err
}

// needsMeasuring reports whether the node is over the limit, or may have room for replicas that do not count yet.
func (t *Trimmer) needsMeasuring(state *cluster.State) bool {
	if state.Retention().Size == 0 || t.config.Files == nil {
		return false
	}
	_, takenOver := state.SplitShardsOn(t.config.Self, t.counted.below)
	return t.UsedRatio() > 1 || (len(takenOver) > 0 && state.IsBalanced())
}

// report sets why the node cannot trim, or "", and has the next step measure again.
func (t *Trimmer) report(obstacle string) {
	t.obstacle.Store(&obstacle)
	t.idleIn = situation{}
}

func (t *Trimmer) trim(ctx context.Context) (more bool, err error) {
	if err := t.config.Heartbeat.Refresh(ctx); err != nil {
		return false, err
	}
	state, times := t.config.View.State(), t.config.Heartbeat.Times()
	t.counted.observe(state, t.config.Self)
	now, known := times.Earliest()
	policy := state.Retention()
	switch {
	case !known || times.Retention.At == 0 || times.Retention.Young:
		t.report("a new cluster deletes nothing while its clocks may be wrong; " +
			"wait an hour, or run raftmetrics retention confirm")
		return false, nil
	case state.Archive().Enabled() && !t.hasDropped(state):
		t.report("the archive has not dropped the oldest day yet; see raftmetrics archive status")
		return false, nil
	case policy.Size == 0 || t.idleIn == t.situation(state, now):
		return false, nil
	}
	if err := t.free(ctx, state, now); err != nil {
		return false, err
	}
	measuredIn := t.situation(state, now)
	m, err := t.measure(ctx, state, now)
	if err != nil {
		return false, err
	}
	before, obstacle := m.next()
	t.report(obstacle)
	if obstacle != "" {
		t.idleIn = measuredIn
		return false, nil
	}
	to := metric.Trimmed{Before: before.Start(), Archived: state.Archive().Enabled()}
	return true, t.commit(ctx, policy, to, m.all.Total())
}

func (t *Trimmer) situation(state *cluster.State, now metric.Timestamp) situation {
	m := newMeasurement(state, now)
	s := situation{epoch: state.Epoch(), today: m.today}
	if _, some := t.config.Files.Usage().Covering(1, m.first, m.end); some {
		s.used = int(t.UsedRatio() * remeasureDivisor)
	}
	return s
}

// measure measures this node's replicas. Those that it has taken over count from now on if they are there to stay, and
// fit.
func (t *Trimmer) measure(ctx context.Context, state *cluster.State, now metric.Timestamp) (m measurement, err error) {
	policy := state.Retention()
	if state.Archive().Enabled() {
		policy.Rules = nil // Archived days leave the shards with all their metrics.
	}
	counted, takenOver := state.SplitShardsOn(t.config.Self, t.counted.below)
	m = newMeasurement(state, now)
	if m.counted, err = measureShards(ctx, t.config.Files, counted, policy, now); err != nil {
		return m, err
	}
	added, err := measureShards(ctx, t.config.Files, takenOver, policy, now)
	if err != nil {
		return m, err
	}
	m.all = m.counted.Plus(added)
	if m.excess(m.all) <= 0 && state.IsBalanced() {
		t.counted.below = state.NextReplica()
		m.counted = m.all
	}
	return m, nil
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
	fencing, cancel := context.WithTimeout(ctx, proposalMax)
	defer cancel()
	if err := t.config.Replicas.Fence(fencing, state.ShardsOn(t.config.Self)); err != nil {
		return err
	}
	return t.config.Flusher.Flush(ctx)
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
	if obstacle == nil || *obstacle == "" || t.UsedRatio() <= 1 {
		return ""
	}
	return fmt.Sprintf("this node has more data than the retention size of %v, and %s",
		t.config.View.State().Retention().Size, *obstacle)
}
