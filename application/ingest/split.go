package ingest

import (
	"math/bits"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// splitter sorts a write's observations into columns for each shard. Each series is listed once, and its samples are
// adjacent, in their original order. The splitter reuses its memory for the next write.
type splitter struct {
	table    table         // of entries, by the hash of the key
	entries  []entry       // in order of appearance
	recent   []uint32      // by the lower bits of the key hash: 1 + index of the entry last found there
	entryOf  []uint32      // for each observation: index into entries
	parts    []part        // in order of appearance
	ofShard  []uint32      // by shard: 1 + the index of its part
	leaders  *leaderEpochs // of the write
	usual    int           // about how many entries writes have that have many samples
	keyed    int           // number of entries that are identified by their key
	keyBytes int
	lookup   struct { // arguments of NumberSeries
		keys    [1]string
		numbers [1]uint32
	}
}

// entry is a series of the write.
type entry struct {
	series  metric.Series
	number  uint32 // as in outbound.Columns
	part    uint32
	samples uint32 // number of samples in the write
	next    uint32 // index of the next sample in the part's columns
}

// part holds the samples of one shard.
type part struct {
	shard   shard.ID
	samples uint32
	columns outbound.Columns
	entries []uint32 // for each series in columns: index into the splitter's entries

	epoch uint32 // of the series numbers, as memos have it; 0 if there are no numbers
	// forwarded is set if the numbers are the leader's, from leaderEpoch.
	forwarded   bool
	leaderEpoch command.Epoch
}

// KeyBytesMax bounds the names and tags of the series in one batch.
const KeyBytesMax = command.BytesMax / 2

// ErrTooLarge is the error of a batch with more than KeyBytesMax.
var ErrTooLarge = fault.Newf(fault.TooLarge, "batch_too_large",
	"the names and tags of the batch exceed %d bytes; send smaller batches", KeyBytesMax)

// split fills parts. numberer may be nil. It returns ErrTooLarge if the keys exceed KeyBytesMax.
func (s *splitter) split(
	shards shard.Map, numberer outbound.ShardWriter, observations []metric.Observation, received metric.Timestamp,
) error {
	s.prepare(shards, len(observations))
	var last metric.Series
	at := uint32(0)
	for i := range observations {
		if series := observations[i].Series(); series != last {
			workload.YieldInWrite(i)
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
		c.Numbers, p.entries = append(c.Numbers, e.number), append(p.entries, uint32(i))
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
		s.ofShard = make([]uint32, shards.Count())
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
		s.ofShard[p.shard] = 0
		clear(p.columns.Keys)
		p.columns.Keys, p.columns.Numbers = p.columns.Keys[:0], p.columns.Numbers[:0]
		p.columns.Identities = nil
		p.samples, p.entries = 0, p.entries[:0]
	}
	s.parts = s.parts[:0]
	s.keyed, s.keyBytes = 0, 0
}

// locate returns the index of the entry of a series, which it adds if it is new. Most samples after the first of a
// series are found by their handle, without a search.
func (s *splitter) locate(shards shard.Map, numberer outbound.ShardWriter, series metric.Series) uint32 {
	if series.IsLazy() { // Such a handle is rarely used twice, and KeyHash would parse it.
		return s.find(shards, numberer, series) - 1
	}
	recent := &s.recent[series.KeyHash()&uint64(len(s.recent)-1)]
	if *recent == 0 || s.entries[*recent-1].series != series {
		*recent = s.find(shards, numberer, series)
	}
	return *recent - 1
}

// find returns 1 + the index of the entry of a series, which it adds if it is new. A series has one entry, even if only
// some of its handles have a number.
func (s *splitter) find(shards shard.Map, numberer outbound.ShardWriter, series metric.Series) uint32 {
	memo := memoOf(series)
	id, hash := placeOf(shards, series, memo)
	part := s.partOf(id, numberer)
	found := entry{series: series, number: s.number(&s.parts[part], numberer, series, memo), part: part}
	for i := hash; s.table.at(i).index != 0; i++ {
		if known := s.table.at(i); known.hash == hash && s.entries[known.index-1].isSameSeries(&found) {
			return known.index
		}
	}
	if found.number == 0 {
		s.keyed++
		s.keyBytes += len(series.Key())
	}
	s.entries = append(s.entries, found)
	s.table.add(hash, uint32(len(s.entries)))
	return uint32(len(s.entries))
}

func (e *entry) isSameSeries(other *entry) bool {
	if e.number > 0 && other.number > 0 {
		return e.part == other.part && e.number == other.number
	}
	return e.series.Key() == other.series.Key()
}

// partOf returns the index of a shard's part, which it adds if it is new.
func (s *splitter) partOf(id shard.ID, numberer outbound.ShardWriter) uint32 {
	if s.ofShard[id] == 0 {
		s.addPart(id, numberer)
	}
	return s.ofShard[id] - 1
}

func (s *splitter) addPart(id shard.ID, numberer outbound.ShardWriter) {
	if len(s.parts) < cap(s.parts) {
		s.parts = s.parts[:len(s.parts)+1]
	} else {
		s.parts = append(s.parts, part{})
	}
	s.ofShard[id] = uint32(len(s.parts))
	p := &s.parts[len(s.parts)-1]
	p.shard, p.epoch = id, numberer.SeriesEpoch(id)
	p.forwarded = p.epoch == 0 && s.leaders != nil
	if p.forwarded {
		current := s.leaders.current(id)
		p.epoch, p.leaderEpoch = current.id, current.epoch
	}
}

// Prepare splits the write by shard and encodes a command for each part that can be stored next. numberer returns the
// series numbers that this node has applied. Prepare is the expensive part of a write. It changes only the write
// and the memos of its series, so drivers call it without a lock.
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
	w.splitter.leaders = w.leaders
	w.err = w.splitter.split(shards, numberer, w.request.Observations, w.received)
	if w.err != nil {
		return
	}
	w.splitter.identify(w.request.Identities)
	parts := w.splitter.parts
	if w.escaped {
		w.stores = nil
	}
	w.makeStores(len(parts))
	for i := range parts {
		parts[i].columns.Rule = w.request.Rule
		parts[i].columns.Limits = w.limits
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
	} else {
		frame.EncodeOpening(command.Opening{
			Key: w.key, Also: w.also, Digest: command.DigestOf(w.request.Idempotency.Digest), Received: w.received,
			Whole: len(w.stores) == 1, OnlyKnown: w.request.Idempotency.OnlyKnown && !w.settled,
		}, columns)
	}
	switch p := &w.splitter.parts[part]; {
	case !p.forwarded:
	case hasNumbers(columns):
		frame.Forward(p.leaderEpoch)
	default:
		frame.Forward(command.Epoch{})
	}
}

// hasNumbers reports whether any series is named by its number.
func hasNumbers(c outbound.Columns) bool {
	return slices.ContainsFunc(c.Numbers, func(n uint32) bool { return n > 0 })
}

// prepareDeletion encodes a command for each shard, with the metrics that it may have.
func (w *Write) prepareDeletion(shards shard.Map) {
	metrics := map[shard.ID][]metric.Metric{}
	var ids []shard.ID
	for _, name := range w.deletion.Metrics() {
		for _, id := range shards.OfMetric(name) {
			if metrics[id] == nil {
				ids = append(ids, id)
			}
			metrics[id] = append(metrics[id], name)
		}
	}
	w.makeStores(len(ids))
	for i, id := range ids {
		t, d := &w.stores[i], *w.deletion
		t.reset(w, id, 0)
		d.Metric, d.Others = metrics[id][0], metrics[id][1:]
		if w.deleteKind == command.Delete {
			t.frame.EncodeDelete(d)
		} else {
			t.frame.EncodeDeleteSeries(d)
		}
	}
}

// makeStores makes count tasks. It reuses the memory of earlier ones.
func (w *Write) makeStores(count int) {
	if cap(w.stores) < count {
		w.stores = append(w.stores[:cap(w.stores)], make([]Task, count-cap(w.stores))...)
	}
	w.stores = w.stores[:count]
}
