// Package retention deletes samples that are older than the cluster's retention policy allows.
//
// The main type is Keeper. It runs on every node and works on the leader of the meta group, which has the retention
// time: Clock keeps that from following clocks that are wrong, with what Witness sees of clients' timestamps. About
// once a minute, and after each change of the policy, it computes the cut-offs of the metrics and has each shard apply
// them. From then on queries do not see older samples; compactions remove them from the files later.
//
// Admin shows and changes the policy, and returns once all shards follow it. Pruner removes series that have no samples
// left, and Trimmer the oldest days of a node that is over the size limit. Package intake rejects samples that are too
// old. domain/metric has the policy and computes cut-offs; adapters/storage applies them.
package retention

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// roundLeast and roundSpread bound the time between two rounds: a round comes at least roundLeast after the one
	// before, and up to roundSpread later, so that the nodes of many clusters do not all delete at the full hour.
	roundLeast  = time.Minute
	roundSpread = 15 * time.Second
	// firstWait is the pause before a leader's first round, and before another try when not all shards
	// could be reached.
	firstWait = 5 * time.Second
	// saveAfter is how far the stored retention time may lag. After a crash, samples expire that much later.
	saveAfter = metric.Timestamp(15 * time.Minute / time.Microsecond)
	// proposalMax bounds one shard's proposal.
	proposalMax = 10 * time.Second
	// proposalsMax bounds the proposals under way at once.
	proposalsMax = 4
)

// Proposer sets the cut-offs of a shard through its leader.
type Proposer interface {
	// Retain returns once the cut-offs are durable on a quorum and applied. Repeating it is harmless, and so is
	// one that comes after those of a later epoch.
	Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error
}

// Policy returns the retention policy of the cluster.
type Policy interface {
	// Retention returns the newest policy known on this node, at once.
	Retention() metric.RetentionPolicy
	// Changed returns a channel that is closed at the next change of the cluster's state.
	Changed() <-chan struct{}
}

// Time returns the time from which cut-offs are computed.
type Time interface {
	// RetentionTime returns the earlier one of retention time and cluster time; false if this node does not know it.
	RetentionTime() (metric.Timestamp, bool)
	// Young reports whether the cluster is so new that its clocks may still be corrected. Then only a change of the
	// policy moves cut-offs: they would stay if the clocks were set back.
	Young() bool
}

// TimeStore keeps the retention time for the node's next start.
type TimeStore interface {
	// SaveRetentionTime replaces the stored time.
	SaveRetentionTime(r outbound.RetentionTime) error
}

// KeeperConfig configures a Keeper.
type KeeperConfig struct {
	Shards int // of the cluster
	Policy Policy
	View   outbound.ClusterView
	// Time knows the time only on the meta group's leader, see Timekeeper. So one keeper works in a cluster, or for a
	// moment two, which is harmless.
	Time     Time
	Replies  outbound.LeaderReplies
	Store    TimeStore
	Proposer Proposer
	Timer    outbound.Timer
	Entropy  outbound.Entropy
	Observer outbound.TaskObserver
}

// Keeper moves the cut-offs of all shards as time passes and as the policy changes. Run it on every node.
type Keeper struct {
	config KeeperConfig
	epoch  uint64           // of the policy of the last round
	taken  []metric.Cutoffs // by shard: the last that it took from this leader; zero before
	closed closedDays       // at the last round
	saved  outbound.RetentionTime
}

// closedDays identifies the days of an archive. It records cut-offs only for those that it has when they are proposed.
type closedDays struct {
	end        archive.Day
	generation uint64 // changes with an attachment or adoption
	rewinds    uint64 // changes with a detachment
}

func (k *Keeper) closedDays() closedDays {
	s := k.config.View.State().Archive()
	return closedDays{end: s.Closed, generation: s.Generation, rewinds: s.Rewinds}
}

// NewKeeper returns a keeper; Run does its work.
func NewKeeper(c KeeperConfig) *Keeper {
	return &Keeper{config: c}
}

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	wait := firstWait
	var uptime time.Duration
	for k.pause(ctx, wait) {
		uptime += wait
		wait = roundLeast + time.Duration(k.config.Entropy.Uint64()%uint64(roundSpread))
		if err := k.Round(ctx); err != nil && ctx.Err() == nil {
			k.config.Observer.TaskFailed("forget what is too old", err)
			wait = firstWait
		}
		// What crashes lose adds up, so a young process saves sooner.
		k.save(min(saveAfter, metric.Timestamp(uptime.Microseconds()*2/3)))
	}
	k.save(0)
	return nil
}

// save stores the retention time, unless it is unknown or has merely advanced by less than lagMax.
func (k *Keeper) save(lagMax metric.Timestamp) {
	r := k.config.Replies.Times().Retention
	if lag := r.At - k.saved.At; r.At == 0 || (r.Young == k.saved.Young && lag >= 0 && lag < lagMax) {
		return
	}
	if err := k.config.Store.SaveRetentionTime(r); err != nil {
		k.config.Observer.TaskFailed("store the retention time", err)
		return
	}
	k.saved = r
}

// pause waits, or until the policy or the closed days differ from those of the last round; false when ctx ends.
func (k *Keeper) pause(ctx context.Context, wait time.Duration) bool {
	over := k.config.Timer.After(wait)
	for {
		changed := k.config.Policy.Changed()
		_, leads := k.config.Time.RetentionTime()
		if leads && (k.config.Policy.Retention().Epoch != k.epoch || k.closedDays() != k.closed) {
			return ctx.Err() == nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-over:
			return true
		case <-changed:
		}
	}
}

// Round gives the shards the cut-offs that they have not had from this node. Cut-offs are whole hours, so they rise
// once an hour.
func (k *Keeper) Round(ctx context.Context) error {
	now, leads := k.config.Time.RetentionTime()
	if !leads {
		k.taken = nil // another one may have gone on since
		return nil
	}
	if closed := k.closedDays(); closed != k.closed {
		k.closed = closed
		clear(k.taken)
	}
	policy := k.config.Policy.Retention()
	changed := k.epoch != 0 && k.epoch != policy.Epoch
	k.epoch = policy.Epoch
	if k.taken == nil && !changed && k.config.Time.Young() {
		return nil
	}
	if policy.Epoch == 0 && policy.IsZero() {
		return nil // no shard ever had cut-offs
	}
	if k.taken == nil {
		k.taken = make([]metric.Cutoffs, k.config.Shards)
	}
	return move(ctx, k.config.Proposer, policy.Cutoffs(now), k.taken)
}

// move proposes cutoffs to the shards that have not taken them yet, and notes who takes them.
func move(ctx context.Context, to Proposer, cutoffs metric.Cutoffs, taken []metric.Cutoffs) error {
	errs := make([]error, len(taken))
	turns := make(chan struct{}, proposalsMax)
	var wg sync.WaitGroup
	for i := range taken {
		if taken[i].Equal(cutoffs) {
			continue
		}
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			ctx, cancel := context.WithTimeout(ctx, proposalMax)
			defer cancel()
			if err := to.Retain(ctx, shard.ID(i), cutoffs); err != nil {
				errs[i] = fmt.Errorf("move the cut-offs of shard %d: %w", i, err)
				return
			}
			taken[i] = cutoffs
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
