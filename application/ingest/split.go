package ingest

import (
	"math/bits"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// splitter sorts a write's observations into columns for each shard. Each series is listed once, and its samples are
// adjacent, in their original order. The splitter reuses its memory for the next write.
type splitter struct {
	table    table    // of entries, by series number or key
	entries  []entry  // in order of appearance
	recent   []uint32 // by the lower bits of the key hash: 1 + index of the entry last found there
	entryOf  []uint32 // for each observation: index into entries
	parts    []part   // in order of appearance
	ofShard  []ofShard
	usual    int // about how many entries writes have that have many samples
	keyed    int // number of entries that are identified by their key
	keyBytes int
	lookup   struct { // arguments of NumberSeries
		keys    [1]string
		numbers [1]uint32
	}
}

// ofShard is a splitter's state for a shard.
type ofShard struct {
	part  uint32 // index of its part, plus one
	epoch uint32 // of the series numbers, once the shard has a part
}

// entry is a series of the write.
type entry struct {
	series  metric.Series
	number  uint32 // as in outbound.Columns
	part    uint32
	samples uint32 // number of samples in the write
	next    uint32 // index of the next sample in the part's columns
}

type part struct {
	shard   shard.ID
	samples uint32
	columns outbound.Columns
}

// KeyBytesMax bounds the names and tags of the series in one batch.
const KeyBytesMax = command.BytesMax / 2

// ErrTooLarge is the error of a batch with more than KeyBytesMax.
var ErrTooLarge = fault.Newf(fault.TooLarge, "batch_too_large",
	"the names and tags of the batch exceed %d bytes; send smaller batches", KeyBytesMax)

// split fills parts. numberer may be nil. It returns ErrTooLarge if the keys exceed KeyBytesMax.
func (s *splitter) split(shards shard.Map, numberer outbound.ShardWriter, observations []metric.Observation, received metric.Timestamp) error {
	s.prepare(shards, len(observations))
	var last metric.Series
	at := uint32(0)
	for i := range observations {
		if series := observations[i].Series(); series != last {
			at, last = s.locate(shards, numberer, series), series
			if s.keyBytes > KeyBytesMax {
				return ErrTooLarge
			}
		}
		s.entries[at].samples++
		s.entryOf[i] = at
	}
	s.layOut()
	for i := range observations {
		sample := observations[i].At(received)
		p := &s.entries[s.entryOf[i]]
		c := &s.parts[p.part].columns
		c.Timestamps[p.next] = int64(sample.Timestamp())
		c.Values[p.next] = sample.Value()
		p.next++
	}
	return nil
}

// layOut sizes the columns of each part, fills in the series, and assigns each entry the indexes of its samples.
func (s *splitter) layOut() {
	for i := range s.entries {
		s.parts[s.entries[i].part].samples += s.entries[i].samples
	}
	for i := range s.parts {
		p := &s.parts[i]
		p.columns.Resize(int(p.samples))
		p.samples = 0
	}
	for i := range s.entries {
		e := &s.entries[i]
		p := &s.parts[e.part]
		c := &p.columns
		e.next = p.samples
		p.samples += e.samples
		series := uint32(len(c.Keys))
		for j := e.next; j < p.samples; j++ {
			c.Series[j] = series
		}
		c.Numbers = append(c.Numbers, e.number)
		if e.number > 0 {
			c.Keys = append(c.Keys, "")
		} else {
			c.Keys = append(c.Keys, e.series.Key())
		}
	}
}

func (s *splitter) prepare(shards shard.Map, count int) {
	s.release()
	s.table.reset(min(count, s.usual))
	s.entryOf = slices.Grow(s.entryOf[:0], count)[:count]
	recent := 2 << bits.Len(uint(count))
	s.recent = slices.Grow(s.recent[:0], recent)[:recent]
	clear(s.recent)
	if len(s.ofShard) != shards.Count() {
		s.ofShard = make([]ofShard, shards.Count())
	}
}

// release drops the references to the series and keys of the last write.
func (s *splitter) release() {
	if len(s.entries) > 0 {
		s.usual = max(len(s.entries), s.usual-s.usual/64)
	}
	clear(s.entries)
	s.entries = s.entries[:0]
	for i := range s.parts {
		p := &s.parts[i]
		s.ofShard[p.shard] = ofShard{}
		clear(p.columns.Keys)
		p.columns.Keys, p.columns.Numbers = p.columns.Keys[:0], p.columns.Numbers[:0]
		p.samples = 0
	}
	s.parts = s.parts[:0]
	s.keyed, s.keyBytes = 0, 0
}

// locate returns the index of the entry of a series, which it adds if it is new. Most samples after the first of a series
// are found by their handle, without a search.
func (s *splitter) locate(shards shard.Map, numberer outbound.ShardWriter, series metric.Series) uint32 {
	recent := &s.recent[series.KeyHash()&uint64(len(s.recent)-1)]
	if *recent == 0 || s.entries[*recent-1].series != series {
		*recent = s.find(shards, numberer, series)
	}
	return *recent - 1
}

// find returns 1 + the index of the entry of a series, which it adds if it is new.
func (s *splitter) find(shards shard.Map, numberer outbound.ShardWriter, series metric.Series) uint32 {
	id := shards.Of(series)
	part := s.partOf(id, numberer)
	number := s.number(id, numberer, series)
	index := uint32(0)
	if number > 0 {
		index = s.byNumber(part, number)
	}
	if number == 0 || index == 0 && s.keyed > 0 {
		// A series that was numbered while this batch is being split keeps the entry that it has by its key.
		index = s.byKey(series.Key())
	}
	if index > 0 {
		return index
	}
	s.entries = append(s.entries, entry{series: series, number: number, part: part})
	index = uint32(len(s.entries))
	if number > 0 {
		s.table.add(hashNumber(part, number), index)
	} else {
		s.keyed++
		s.keyBytes += len(series.Key())
		s.table.add(hashKey(series.Key()), index)
	}
	return index
}

// byNumber returns 1 + the index of the entry with a series number, or 0.
func (s *splitter) byNumber(part, number uint32) uint32 {
	hash := hashNumber(part, number)
	for i := hash; ; i++ {
		found := s.table.at(i)
		if found.index == 0 {
			return 0
		}
		if p := &s.entries[found.index-1]; found.hash == hash && p.number == number && p.part == part {
			return found.index
		}
	}
}

// byKey returns 1 + the index of the entry that is identified by key, or 0.
func (s *splitter) byKey(key string) uint32 {
	hash := hashKey(key)
	for i := hash; ; i++ {
		found := s.table.at(i)
		if found.index == 0 {
			return 0
		}
		if p := &s.entries[found.index-1]; found.hash == hash && p.number == 0 && p.series.Key() == key {
			return found.index
		}
	}
}

func (s *splitter) partOf(id shard.ID, numberer outbound.ShardWriter) uint32 {
	known := &s.ofShard[id]
	if known.part == 0 {
		if len(s.parts) < cap(s.parts) {
			s.parts = s.parts[:len(s.parts)+1]
		} else {
			s.parts = append(s.parts, part{})
		}
		s.parts[len(s.parts)-1].shard = id
		known.part = uint32(len(s.parts))
		if numberer != nil {
			known.epoch = numberer.SeriesEpoch(id)
		}
	}
	return known.part - 1
}

// number returns the number of a series as outbound.Columns has it. If a memo is attached to the series, it caches the
// result: the epoch in the upper half, the number in the lower half.
func (s *splitter) number(id shard.ID, numberer outbound.ShardWriter, series metric.Series) uint32 {
	epoch := s.ofShard[id].epoch
	if epoch == 0 {
		return 0
	}
	memo, _ := series.Attached().(*inbound.SeriesMemo)
	if memo != nil {
		if known := memo.Load(); uint32(known>>32) == epoch {
			return uint32(known)
		}
	}
	s.lookup.keys[0] = series.Key()
	now := numberer.NumberSeries(id, s.lookup.keys[:], s.lookup.numbers[:])
	s.lookup.keys[0] = ""
	if now != epoch {
		return 0
	}
	number := s.lookup.numbers[0]
	if number > 0 && memo != nil {
		memo.Store(uint64(epoch)<<32 | uint64(number))
	}
	return number
}

// Prepare splits the write by shard and encodes a command for each part that can be stored next. numberer returns the
// series numbers that this node has applied; it may be nil. Prepare is the expensive part of a write. It changes only the
// write and the memos of its series, so drivers call it without a lock.
func (w *Write) Prepare(shards shard.Map, numberer outbound.ShardWriter) {
	if w.deletion != nil {
		w.prepareDeletion(shards)
		return
	}
	if w.begun { // the first part is stored, and the others are as they were
		for i := range w.splitter.parts[1:] {
			w.encode(1 + i)
		}
		return
	}
	if w.err = w.splitter.split(shards, numberer, w.request.Observations, w.received); w.err != nil {
		return
	}
	parts := w.splitter.parts
	if w.escaped {
		w.stores = nil
	}
	w.makeStores(len(parts))
	for i := range parts {
		parts[i].columns.Replace, parts[i].columns.Slot, parts[i].columns.Limits = w.request.Replace, w.request.Slot, w.limits
		parts[i].columns.KeepValues = w.keepValues
		w.stores[i].reset(w, parts[i].shard, len(parts[i].columns.Values))
		w.stores[i].part = uint32(i)
		if i == 0 || w.settled {
			w.encode(i)
		}
	}
}

// encode encodes the command of a part.
func (w *Write) encode(part int) { w.encodeColumns(part, w.splitter.parts[part].columns) }

// encodeColumns encodes the command of a part with some of its samples.
func (w *Write) encodeColumns(part int, columns outbound.Columns) {
	frame := &w.stores[part].frame
	if w.request.Idempotency == nil || !w.identity.IsNone() {
		frame.EncodeWrite(w.identity, columns)
		return
	}
	frame.EncodeOpening(command.Opening{
		Key: w.key, Also: w.also, Digest: command.DigestOf(w.request.Idempotency.Digest), Received: w.received,
		Whole: len(w.stores) == 1, OnlyKnown: w.request.Idempotency.OnlyKnown && !w.settled,
	}, columns)
}

func (w *Write) prepareDeletion(shards shard.Map) {
	ids := shards.OfMetric(w.deletion.Metric)
	w.makeStores(len(ids))
	for i, id := range ids {
		t := &w.stores[i]
		t.reset(w, id, 0)
		t.frame.EncodeDelete(*w.deletion)
	}
}

// makeStores makes count tasks. It reuses the memory of earlier ones.
func (w *Write) makeStores(count int) {
	if cap(w.stores) < count {
		w.stores = append(w.stores[:cap(w.stores)], make([]Task, count-cap(w.stores))...)
	}
	w.stores = w.stores[:count]
}
