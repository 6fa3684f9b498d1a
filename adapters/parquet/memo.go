package parquet

import (
	"container/list"
	"hash/maphash"
	"sync"
)

// memoEntryBytes is the memory of an entry without its value and its metric's name.
const memoEntryBytes = 256

// decodesMax bounds the entries that are decoded at the same time.
const decodesMax = 8

// memoKey names the decoded content of an object: all of it, that of a metric, or some rows.
type memoKey struct {
	checksum string
	metric   string
	rows     rows
}

// memo keeps what was decoded of objects, up to a number of bytes. Objects never change, so entries are only evicted,
// the least recently used of the larger shelf first. Values are shared and must not be changed.
type memo struct {
	bytesMax int64
	turns    [decodesMax]sync.Mutex // see turnOf
	mu       struct {
		sync.Mutex
		entries map[memoKey]*list.Element
		// Batches of samples are apart, so that a long scan does not evict the indexes that its next run needs.
		batches, others shelf
		// Blocks of steps give way only to each other, see memosteps.go.
		steps    shelf
		requests uint64            // for blocks and batches, so far
		missed   map[uint64]uint64 // the number of the last request that found nothing, by the hash of its key
	}
}

type shelf struct {
	recent list.List // of memoEntry, the most recently used in front
	bytes  int64
}

type memoEntry struct {
	key   memoKey
	value any
	bytes int64
	shelf *shelf
}

func newMemo(bytesMax int64) *memo {
	m := &memo{bytesMax: bytesMax}
	m.mu.entries = map[memoKey]*list.Element{}
	m.mu.missed = map[uint64]uint64{}
	return m
}

// remember returns the value of a key, and calls load for it and its size if m does not have it.
func remember[T any](m *memo, key memoKey, load func() (value T, bytes int, err error)) (T, error) {
	if value, ok := m.get(key).(T); ok {
		return value, nil
	}
	value, bytes, err := load()
	if err == nil {
		m.put(memoEntry{key: key, value: value, bytes: int64(bytes), shelf: &m.mu.others})
	}
	return value, err
}

// turnOf returns the lock under which the value of a key is decoded. Its holder waits for neither the store nor a slot.
func (m *memo) turnOf(key memoKey) *sync.Mutex {
	return &m.turns[maphash.Comparable(keySeed, key)%decodesMax]
}

// get returns the value of a key, or nil.
func (m *memo) get(key memoKey) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	element := m.mu.entries[key]
	if element == nil {
		return nil
	}
	entry, _ := element.Value.(memoEntry)
	entry.shelf.recent.MoveToFront(element)
	return entry.value
}

func (m *memo) putBatch(key memoKey, chunks []byte) {
	m.put(memoEntry{key: key, value: chunks, bytes: int64(cap(chunks)), shelf: &m.mu.batches})
}

func (m *memo) put(entry memoEntry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.putLocked(entry)
}

func (m *memo) putLocked(entry memoEntry) {
	entry.bytes += int64(memoEntryBytes + len(entry.key.metric))
	if m.mu.entries[entry.key] != nil || entry.bytes > m.bytesMax-m.mu.steps.bytes {
		return
	}
	m.mu.entries[entry.key] = entry.shelf.recent.PushFront(entry)
	for entry.shelf.bytes += entry.bytes; m.bytesLocked() > m.bytesMax; {
		larger := &m.mu.batches
		if m.mu.others.bytes > larger.bytes {
			larger = &m.mu.others
		}
		m.evictLocked(larger)
	}
}

// evictLocked evicts the least recently used entry of a shelf.
func (m *memo) evictLocked(from *shelf) {
	oldest, _ := from.recent.Remove(from.recent.Back()).(memoEntry)
	delete(m.mu.entries, oldest.key)
	from.bytes -= oldest.bytes
}

func (m *memo) bytesLocked() int64 { return m.mu.batches.bytes + m.mu.others.bytes + m.mu.steps.bytes }

// ReclaimableBytes returns the memory of what is kept of decoded objects.
func (a *Archive) ReclaimableBytes() int64 {
	a.memo.mu.Lock()
	defer a.memo.mu.Unlock()
	return a.memo.bytesLocked()
}

// Reclaim frees that memory.
func (a *Archive) Reclaim() {
	a.memo.mu.Lock()
	defer a.memo.mu.Unlock()
	clear(a.memo.mu.entries)
	a.memo.mu.batches, a.memo.mu.others, a.memo.mu.steps = shelf{}, shelf{}, shelf{}
}
