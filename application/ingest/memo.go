package ingest

import (
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The memo of a series caches its shard, a hash of its key, and its number together with the number's epoch. With all
// of them a write needs neither the name nor the tags. Numbers come from this node's replica of the shard or, if there
// is none, from the leader.

func memoOf(series metric.Series) *inbound.SeriesMemo {
	memo, _ := series.Attached().(*inbound.SeriesMemo)
	return memo
}

// placeOf returns the shard of a series and the hash of its key. memo may be nil.
func placeOf(shards shard.Map, series metric.Series, memo *inbound.SeriesMemo) (id shard.ID, hash uint32) {
	if memo != nil {
		if place := memo.Place.Load(); place != 0 {
			return shard.ID(uint16(place) - 1), uint32(place >> 32)
		}
	}
	id, hash = shards.Of(series), hashKey(series.Key())
	if memo != nil {
		memo.Place.Store(uint64(hash)<<32 | uint64(id+1))
	}
	return id, hash
}

// KeyHash returns a hash of the key of a series, which is valid in this process. A lazy series that has been recorded is
// not parsed for it.
func KeyHash(series metric.Series) uint32 {
	if memo := memoOf(series); memo != nil {
		if place := memo.Place.Load(); place != 0 {
			return uint32(place >> 32)
		}
	}
	return hashKey(series.Key())
}

// number returns the number of a series in a part as outbound.Columns has it. memo may be nil.
func (s *splitter) number(p *part, local outbound.ShardWriter, series metric.Series, memo *inbound.SeriesMemo) uint32 {
	if p.epoch == 0 {
		return 0
	}
	if memo != nil {
		if known := memo.Number.Load(); uint32(known>>32) == p.epoch {
			return uint32(known)
		}
	}
	if p.forwarded {
		return 0
	}
	s.lookup.keys[0] = series.Key()
	now := local.NumberSeries(p.shard, s.lookup.keys[:], s.lookup.numbers[:])
	s.lookup.keys[0] = ""
	if now != p.epoch {
		return 0
	}
	remember(memo, p.epoch, s.lookup.numbers[0])
	return s.lookup.numbers[0]
}

func remember(memo *inbound.SeriesMemo, epoch, number uint32) {
	if memo != nil && number > 0 {
		memo.Number.Store(uint64(epoch)<<32 | uint64(number))
	}
}

// leaderEpochBit distinguishes the ids of leaders' epochs from the epochs of this node's storage.
const leaderEpochBit = 1 << 31

// leaderEpoch is an epoch of a leader, with the id that stands for it in memos.
type leaderEpoch struct {
	epoch command.Epoch
	id    uint32
}

// leaderEpochs holds, for each shard, the epoch in which its leader last returned numbers. It is safe for concurrent
// use.
type leaderEpochs struct {
	shards []atomic.Pointer[leaderEpoch]
	lastID atomic.Uint32
}

// current returns the epoch of a shard, or the zero value if none is known.
func (l *leaderEpochs) current(id shard.ID) leaderEpoch {
	if known := l.shards[id].Load(); known != nil {
		return *known
	}
	return leaderEpoch{}
}

// observe makes an epoch the current one of a shard, and returns its id.
func (l *leaderEpochs) observe(id shard.ID, epoch command.Epoch) uint32 {
	for {
		known := l.shards[id].Load()
		if known != nil && known.epoch == epoch {
			return known.id
		}
		l.shards[id].CompareAndSwap(known, &leaderEpoch{epoch: epoch, id: l.lastID.Add(1) | leaderEpochBit})
	}
}

// learnNumbers notes the numbers of the series that a write has named by their keys, so that the next write need not
// parse them. It may only be called for a write that is done without an error.
func (w *Write) learnNumbers(local outbound.ShardWriter) {
	s := &w.splitter
	for i := range w.stores {
		t := &w.stores[i]
		p := &s.parts[t.part]
		switch {
		case t.result != succeeded:
		case p.forwarded && t.outcome.Numbers != nil:
			s.learnFromLeader(t, w.leaders.observe(p.shard, t.outcome.Epoch))
		case !p.forwarded && s.keyed > 0:
			for _, k := range p.entries {
				e := &s.entries[k]
				if memo := memoOf(e.series); memo != nil && e.number == 0 {
					s.number(p, local, e.series, memo)
				}
			}
		}
	}
}

// learnFromLeader notes the numbers in a task's outcome, which follow the series of its last command.
func (s *splitter) learnFromLeader(t *Task, epoch uint32) {
	entries, left := s.parts[t.part].entries, t.reduction.left
	count := len(entries)
	if left != nil {
		count = len(left)
	}
	if len(t.outcome.Numbers) != count {
		return
	}
	for i, number := range t.outcome.Numbers {
		if left != nil {
			i = int(left[i])
		}
		remember(memoOf(s.entries[entries[i]].series), epoch, number)
	}
}
