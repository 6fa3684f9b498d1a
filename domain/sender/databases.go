package sender

import (
	"math"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// databasesMax and contestedMax bound what Databases remembers, to about 20 MiB with its slots.
	databasesMax = 10_000
	contestedMax = 200_000
	slotCount    = 1 << 21
	// mixed is the content of a slot that several databases have written.
	mixed = math.MaxUint16
	// turnsMin is how often a series must change its database. A renaming changes it once, and a batch that a mirror
	// has lost twice.
	turnsMin = 3
	// turnIdleMax is the time without a turn after which earlier ones no longer count.
	turnIdleMax = 48 * time.Hour
)

// Databases finds the series that are written under several database names in turns, with different values. A name that
// succeeds another is no collision, and neither are equal points under two names. The zero value is ready. It is not
// safe for concurrent use.
type Databases struct {
	numbers map[string]uint16 // positions in known
	known   []database        // in the order of their first writes, from 1 on
	// slots has, by the hash of a series, the number of the only database that has written it. Most series end here.
	slots     []uint16
	contested map[uint32]turn // by the hash of a series in a mixed slot
}

type database struct {
	name  string
	since metric.Timestamp
}

// turn is the database that writes a series at present, with a point that a mirror would repeat.
type turn struct {
	keyHash uint64 // tells series with equal hashes apart
	at      metric.Timestamp
	value   float64
	began   metric.Timestamp

	database, before, first uint16
	turns                   uint8
	isAwaited               bool // another database has older points, and will reach this one
}

// Begin notes a write to a database, and returns its number. The samples need to be observed only if it is not the
// only one.
func (d *Databases) Begin(name string, now metric.Timestamp) (number uint16, isOnly bool) {
	if d.numbers == nil || len(d.known) > databasesMax || len(d.contested) >= contestedMax {
		*d = Databases{numbers: map[string]uint16{}, known: make([]database, 1), contested: map[uint32]turn{}}
	}
	name = truncate(name)
	number, found := d.numbers[name]
	if !found {
		name = strings.Clone(name)
		number = uint16(len(d.known))
		d.numbers[name] = number
		d.known = append(d.known, database{name: name, since: now})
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
		if next.at-last.began > micros(turnIdleMax) {
			next.turns = 0
		}
		next.turns = min(next.turns+1, turnsMin)
		next.began = next.at
		next.before = last.database
		if next.turns == turnsMin && (number == last.before || number == last.first) {
			return d.entryOfLater(number, last.database, s), true
		}
	}
	d.contested[hash] = next
	return Entry{}, false
}

func (d *Databases) entryOfLater(a, b uint16, s metric.Sample) Entry {
	later := d.known[max(a, b)]
	return Entry{
		Key: DatabaseKey(later.name, s.Series().Name().String()), By: ByAttributes,
		MixedFrom: min(later.since, s.Timestamp()), MixedTo: s.Timestamp(),
	}
}
