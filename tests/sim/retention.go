package sim

import (
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Aged series are those of a metric whose samples lie some hours back. Operations change how long it is kept, to
// shorter and to longer, while others write.
const (
	agedMetric = "aged"
	agedHours  = 4
	// retainWait is the backoff before cut-offs are resent to a shard that has not responded.
	retainWait = 300 * time.Millisecond
	// removeEvery is the number of rounds of the director between two removals of series without samples.
	removeEvery = 3
)

func isAged(x *written) bool { return x.observation.Series().Name().String() == agedMetric }

func hoursBack(hours int) metric.Timestamp {
	return startOfTime - metric.Timestamp((time.Duration(hours) * time.Hour).Microseconds())
}

// age makes an operation that writes one or two samples to aged series, or one to a kept series.
func (h *history) age(w *world) *operation {
	op := &operation{world: w, id: len(h.ops), key: h.maybeKey(w)}
	h.ops = append(h.ops, op)
	if w.keeper.on && w.keeper.rng.IntN(2) == 0 {
		h.write(op, h.kept[w.keeper.rng.IntN(len(h.kept))], hoursBack(w.keeper.rng.IntN(keptHours-2)))
		return op
	}
	for range 1 + w.rng.IntN(2) {
		h.write(op, h.aged[w.rng.IntN(len(h.aged))], hoursBack(w.rng.IntN(agedHours)))
	}
	return op
}

// retain makes an operation that changes how long the aged metric is kept.
func (h *history) retain(w *world) *operation {
	before := metric.TimestampMin
	if hours := w.rng.IntN(agedHours + 1); hours < agedHours {
		before = hoursBack(hours)
	}
	op := &operation{world: w, id: len(h.ops), cutoffs: &metric.Cutoffs{
		Epoch: uint64(len(h.retentions) + 2), Default: metric.TimestampMin, Rules: w.rules(before),
	}}
	h.ops = append(h.ops, op)
	h.retentions = append(h.retentions, op)
	return op
}

// retainAll sends the operation's cut-offs to every shard, and retries until each has responded.
func (op *operation) retainAll() {
	op.attempts, op.began = 1, op.now
	sent := *op.cutoffs
	if op.mutant == CutoffsOnlyRise {
		sent.Epoch = 1
	}
	open := op.swarm.shards
	for id := range op.swarm.shards {
		taken := false
		var tell func()
		tell = func() {
			if taken {
				return
			}
			if n := op.upNode(); n != nil {
				n.propose(shard.ID(id), command.EncodeRetain(sent), func(data []byte, err error) {
					outcome, bad := command.DecodeOutcome(data)
					if taken || err != nil || bad != nil || outcome.Verdict != command.Applied {
						return
					}
					taken = true
					open--
					if open == 0 {
						op.over, op.ended = true, op.now
						op.done()
					}
				})
			}
			op.after(retainWait, tell)
		}
		tell()
	}
}

// removeEmpty has the shards in turn remove their series without samples and end others, while others write to them.
func (w *world) removeEmpty() {
	round := int(w.now / directInterval)
	n := w.nodes[round%len(w.nodes)]
	if !n.up || round%removeEvery > 0 {
		return
	}
	id := shard.ID(round / removeEvery % w.swarm.shards)
	proposal := command.EncodeRemoveEmpty()
	if turn := round / removeEvery / w.swarm.shards; turn%2 == 0 {
		// Even series in use end, so that they return at once.
		proposal = command.EncodeEnd(outbound.Ending{Before: metric.TimestampMax, Limit: 1 + turn*turn})
	}
	n.propose(id, proposal, func([]byte, error) {})
}

// checkSeries compares the series of a shard's replicas, and their numbers.
func (w *world) checkSeries(a, b *replica) {
	var keys []string
	a.must(a.store.Walk(a.shard, func(series metric.Series, _ []memtable.Point) error {
		keys = append(keys, series.Key())
		return nil
	}), "list series")
	own, other := make([]uint32, len(keys)), make([]uint32, len(keys))
	a.store.NumberSeries(a.shard, keys, own)
	b.store.NumberSeries(b.shard, keys, other)
	if !slices.Equal(own, other) || a.store.CountSeries(a.shard) != b.store.CountSeries(b.shard) {
		w.failf("shard %d: nodes %d and %d number the series %q %d and %d, of %+v and %+v",
			a.shard, a.node.id, b.node.id, keys,
			own, other, a.store.CountSeries(a.shard), b.store.CountSeries(b.shard))
	}
	w.counts.Removed += max(0, int(slices.Max(append(own, 0)))-len(own))
	w.counts.Ended += a.store.CountSeries(a.shard).Ended
}

// cutoff returns the operation's cut-off for aged samples.
func (op *operation) cutoff() metric.Timestamp { return op.cutoffs.Rules[0].Before }

// checkAge checks the response to a write against the cut-offs, if those have not changed since before its first
// attempt.
func (op *operation) checkAge(err error) {
	before := metric.TimestampMin
	if all := op.history.retentions; len(all) > 0 {
		newest := all[len(all)-1]
		if !newest.acked() || newest.ended >= op.began {
			return
		}
		before = newest.cutoff()
	}
	old := slices.ContainsFunc(op.samples, func(x *written) bool {
		return isAged(x) && x.observation.At(0).Timestamp() < before
	})
	rejected := err != nil && fault.From(err).Code() == "timestamp_expired"
	if err == nil && old && op.original == nil {
		op.failf("operation %d: samples were acknowledged that are older than the cut-off %v", op.id, before)
	}
	if rejected && !old {
		op.failf("operation %d: samples were rejected as too old, and the cut-off is %v", op.id, before)
	}
}

// mayBeForgotten reports whether cut-offs may have come, or may yet come, after x that forget it.
func (h *history) mayBeForgotten(x *written) bool {
	isBefore := func(r *operation) bool { return r.acked() && r.ended < x.op.began }
	for i, r := range h.retentions {
		// Where later cut-offs stood before x came, these change nothing any more.
		if x.observation.At(0).Timestamp() < r.cutoff() && !slices.ContainsFunc(h.retentions[i:], isBefore) {
			return true
		}
	}
	return false
}

// forgottenBefore returns cut-offs that stood before now, and came when x was stored already: x must not be there.
func (h *history) forgottenBefore(x *written, now time.Duration) *operation {
	for i, r := range h.retentions {
		// Those of a later epoch may have come first to some shard, where these change nothing then.
		alone := i+1 == len(h.retentions) || h.retentions[i+1].began > r.ended
		if x.observation.At(0).Timestamp() < r.cutoff() && r.acked() && r.ended < now && x.op.ended < r.began && alone {
			return r
		}
	}
	return nil
}
