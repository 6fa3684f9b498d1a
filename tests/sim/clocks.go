package sim

import (
	"math/rand/v2"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Kept series are those of a metric whose samples are kept for longer than any of them gets old here, however wrong the
// wall clocks of the nodes are.
const (
	keptMetric = "kept"
	keptHours  = 48
	keepEvery  = 200 * time.Millisecond
)

// keeper does what the leader of the meta group does: it has the real retention clock, and moves the cut-offs of all
// shards.
type keeper struct {
	on     bool
	rng    *rand.Rand // its own, so that runs without it draw what they drew before
	leader *node
	life   int // of the leader
	clock  *retention.Clock
	before metric.Timestamp // the cut-off of the kept metric
}

// wall returns what the node's wall clock shows.
func (n *node) wall() metric.Timestamp {
	return startOfTime + metric.Timestamp((n.now + n.skew + n.jump).Microseconds())
}

// startKeeper draws whether wall clocks are wrong in this run, and from the start. In some runs the cluster is new, in
// others it has stood still for some hours.
func (w *world) startKeeper(seed uint64) {
	k := &w.keeper
	k.before, k.rng = metric.TimestampMin, rand.New(rand.NewPCG(seed, 0xc10c))
	k.on = k.rng.IntN(3) == 0
	if !k.on {
		return
	}
	if k.rng.IntN(2) == 0 {
		known := startOfTime - metric.Timestamp(k.rng.Int64N(int64(10*time.Hour/time.Microsecond)))
		for _, n := range w.nodes {
			n.retained.At = known
		}
	}
	if k.rng.IntN(2) == 0 {
		w.jump()
	}
	w.after(keepEvery, w.keep)
}

// jump sets the wall clocks of one node, of half, or of all, and plans that they are set right.
func (w *world) jump() {
	k := &w.keeper
	by := []time.Duration{20 * time.Minute, 24 * time.Hour, 365 * 24 * time.Hour}[k.rng.IntN(3)]
	if k.rng.IntN(2) == 0 {
		by = -by
	}
	count := []int{1, (len(w.nodes) + 1) / 2, len(w.nodes)}[k.rng.IntN(3)]
	for _, i := range k.rng.Perm(len(w.nodes))[:count] {
		w.nodes[i].jump = by
	}
	w.after(time.Duration(k.rng.Int64N(int64(3*time.Second))), func() {
		for _, n := range w.nodes {
			n.jump = 0
		}
	})
}

// keep lets the retention time pass, and proposes the cut-offs that follow.
func (w *world) keep() {
	w.after(keepEvery, w.keep)
	k := &w.keeper
	if !w.healed && k.rng.IntN(10) == 0 {
		w.jump()
	}
	var living []*node
	var clocks []metric.Timestamp
	for _, n := range w.nodes {
		if n.up && n.frozen <= w.now {
			living, clocks = append(living, n), append(clocks, n.wall())
		}
	}
	if len(living) <= len(w.nodes)/2 {
		k.leader = nil
		return
	}
	if k.leader == nil || !k.leader.up || k.leader.life != k.life || k.rng.IntN(20) == 0 {
		k.leader = living[k.rng.IntN(len(living))]
		k.life, k.clock = k.leader.life, retention.NewClock(k.leader.retained, k.leader.clock())
	}
	heard := outbound.HeardClocks{}
	heard.Now, heard.Late = metric.MedianTimes(clocks)
	known := k.clock.Advance(k.leader.clock(), heard)
	for _, n := range living {
		n.retained = known
	}
	if w.mutant == CutoffsFollowClocks {
		known.At = heard.Now
	} else if known.Young {
		return
	}
	k.before = max(k.before, min(known.At, heard.Now)-metric.Timestamp((keptHours*time.Hour).Microseconds()))
	cutoffs := metric.Cutoffs{Epoch: 1, Default: metric.TimestampMin, Rules: w.rules(metric.TimestampMin)}
	for _, r := range w.history.retentions {
		if r.attempts > 0 {
			cutoffs = *r.cutoffs
			cutoffs.Rules = w.rules(r.cutoff())
		}
	}
	for id := range w.swarm.shards {
		if n := w.upNode(); n != nil {
			n.propose(shard.ID(id), command.EncodeRetain(cutoffs), func([]byte, error) {})
		}
	}
}

// rules returns the cut-offs of the metrics that have one: that of the aged one, and that which the keeper has come to.
func (w *world) rules(aged metric.Timestamp) []metric.CutoffRule {
	return []metric.CutoffRule{{Pattern: agedMetric, Before: aged}, {Pattern: keptMetric, Before: w.keeper.before}}
}
