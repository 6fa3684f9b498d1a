package sender

import (
	"math"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// databasesMax and contestedMax bound what Databases remembers, to about 30 MiB with its slots.
	databasesMax = 10_000
	contestedMax = 200_000
	slotCount    = 1 << 21
	// mixed is the content of a slot that several databases have written.
	mixed = math.MaxUint16
	// turnsMin is how often a series must change its database. A renaming changes it once, and a batch that a mirror
	// has lost twice.
	turnsMin = 3
	// turnsOfCountersMin is how often two counters must do so if other nodes may get some of their writes. The chance
	// that a mirrored gauge looks like them for so long is below 1e-12.
	turnsOfCountersMin = 16
	// turnIdleMax is the time without a turn after which earlier ones no longer count.
	turnIdleMax = 48 * time.Hour
)

// Databases finds the series that are written under several database names in turns, with different values. A name that
// succeeds another is no collision, and neither are equal points under two names. The zero value is ready. It is not
// safe for concurrent use.
type Databases struct {
	// HasPeers says that other nodes take writes too. A mirror then seems to take turns, whenever the two copies of a
	// point reach different nodes.
	HasPeers bool

	numbers map[string]uint16 // positions in names
	names   []string          // in the order of their first writes, from 1 on
	// slots has, by the hash of a series, the number of the only database that has written it. Most series end here.
	slots     []uint16
	contested map[uint32]turn // by the hash of a series in a mixed slot
}

// turn is the database that writes a series at present, with a point that a mirror would repeat.
type turn struct {
	keyHash uint64 // tells series with equal hashes apart
	at      metric.Timestamp
	value   float64
	began   metric.Timestamp // this turn
	since   metric.Timestamp // the first of the turns
	// valueBefore is the last value of the database before. turnsOfCounters counts the turns in which both databases
	// kept to levels of their own, as two counters do.
	valueBefore float64

	database, before, first uint16
	turns, turnsOfCounters  uint8
	isAwaited               bool // another database has older points, and will reach this one
	hasConflict             bool // two databases had different values for one timestamp
}

// take makes a sample of another database, with another value, begin the next turn. last is the turn that it ends.
func (t *turn) take(last turn) {
	if t.at-last.began > micros(turnIdleMax) {
		t.turns = 0
	}
	switch t.turns {
	case 0:
		t.since = last.at
		t.turnsOfCounters = 0
		t.hasConflict = false
	case 1: // The round that made the series contested was not observed.
		t.since -= t.at - t.since
	}
	// The higher counter rises, and the lower one neither falls nor reaches it.
	isHigher := t.value > last.valueBefore && last.valueBefore > last.value
	isLower := last.value > t.value && t.value >= last.valueBefore
	t.turnsOfCounters = min(t.turnsOfCounters+1, turnsOfCountersMin)
	if t.database != last.before || (!isHigher && !isLower) {
		t.turnsOfCounters = 0
	}
	t.turns = min(t.turns+1, turnsMin)
	t.hasConflict = t.hasConflict || t.at == last.at
	t.began = t.at
	t.before = last.database
	t.valueBefore = last.value
}

// Begin notes a write to a database, and returns its number. The samples need to be observed only if it is not the
// only one.
func (d *Databases) Begin(name string) (number uint16, isOnly bool) {
	if d.numbers == nil || len(d.names) > databasesMax || len(d.contested) >= contestedMax {
		*d = Databases{
			HasPeers: d.HasPeers, numbers: map[string]uint16{}, names: make([]string, 1), contested: map[uint32]turn{},
		}
	}
	name = truncate(name)
	number, found := d.numbers[name]
	if !found {
		name = strings.Clone(name)
		number = uint16(len(d.names))
		d.numbers[name] = number
		d.names = append(d.names, name)
	}
	isOnly = len(d.numbers) == 1
	if !isOnly && d.slots == nil {
		d.slots = make([]uint16, slotCount)
	}
	return number, isOnly
}

// IsContested notes that a database writes the series with a hash, and reports whether another one may have.
func (d *Databases) IsContested(number uint16, hash uint32) bool {
	slot := &d.slots[hash%slotCount]
	if *slot == 0 || *slot == number {
		*slot = number
		return false
	}
	*slot = mixed
	return true
}

// Observe notes a sample of a contested series. If two databases take turns in it, it returns the entry for the one
// that began later.
func (d *Databases) Observe(number uint16, hash uint32, s metric.Sample) (_ Entry, found bool) {
	last, known := d.contested[hash]
	next := last
	next.at = s.Timestamp()
	next.value = s.Value()
	next.database = number
	next.isAwaited = false
	switch {
	case known && last.database == number:
		if last.isAwaited || next.at < last.at {
			return Entry{}, false
		}
	case !known || last.keyHash != s.Series().KeyHash():
		next = turn{keyHash: s.Series().KeyHash(), at: next.at, value: next.value, database: number, first: number}
	case next.at < last.at:
		next = last
		next.isAwaited = true
	case next.value == last.value:
		next.turns = 0
	default:
		next.take(last)
		hasReturned := next.turns == turnsMin && (number == last.before || number == last.first)
		if hasReturned && (!d.HasPeers || next.hasConflict || next.turnsOfCounters == turnsOfCountersMin) {
			key := DatabaseKey(d.names[max(number, last.database)], s.Series().Name().String())
			return Entry{Key: key, By: ByAttributes, MixedFrom: next.since, MixedTo: next.at}, true
		}
	}
	d.contested[hash] = next
	return Entry{}, false
}
