package sender

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// databasesMax and contestedMax bound what Databases remembers, to about 50 MiB with its slots. contestedMax is for
	// the series, and separately for their pairs.
	databasesMax = 10_000
	contestedMax = 200_000
	slotCount    = 1 << 21
	// mixed is the content of a slot that several databases have written.
	mixed = math.MaxUint16
	// pairsPerSeriesMax bounds the pairs that a sample is compared with. Further ones are added as these end.
	pairsPerSeriesMax = 64
	// pairIdleMax is the time without a turn after which a pair gives its place to another one.
	pairIdleMax = time.Hour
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
	contested map[uint32]*contest // by the hash of a series in a mixed slot
	pairs     int                 // in all of contested
}

// contest is a series that several databases may write.
type contest struct {
	keyHash uint64 // tells series with equal hashes apart
	// last is the last point of a database that needs no entry, and anchor that of the earliest such database.
	last, anchor point
	pairs        []pair // see contest.observe
}

// Begin notes a write to a database, and returns its number. The samples need to be observed only if it is not the
// only one.
func (d *Databases) Begin(name string) (number uint16, isOnly bool) {
	if d.numbers == nil || len(d.names) > databasesMax || max(len(d.contested), d.pairs) >= contestedMax {
		*d = Databases{
			HasPeers: d.HasPeers, numbers: map[string]uint16{}, names: make([]string, 1),
			contested: map[uint32]*contest{},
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

// Observe notes a sample of a contested series. It returns the entries of the databases that it shows to take turns
// with another one. isMixed says that the sample's own database needs an entry. That is reported for each of its further
// samples too, until the other database stops; the caller omits the samples of a database that has an entry.
func (d *Databases) Observe(number uint16, hash uint32, s metric.Sample) (found []Entry, isMixed bool) {
	arriving := point{database: number, at: s.Timestamp(), value: s.Value()}
	c := d.contested[hash]
	if c != nil {
		d.pairs -= len(c.pairs)
	}
	if c == nil || c.keyHash != s.Series().KeyHash() {
		d.contested[hash] = &contest{keyHash: s.Series().KeyHash(), last: arriving, anchor: arriving}
		return nil, false
	}
	for _, p := range c.observe(arriving, d.HasPeers) {
		key := DatabaseKey(d.names[p.separated], s.Series().Name().String())
		found = append(found, Entry{Key: key, By: ByAttributes, MixedFrom: p.since, MixedTo: p.began})
	}
	d.pairs += len(c.pairs)
	return found, c.isSeparated(number)
}

// observe compares a point with those of the other databases. It returns the pairs that the point shows to collide, and
// the one that has separated its database before.
func (c *contest) observe(arriving point, hasPeers bool) (colliding []pair) {
	// The pairs with the anchor find all databases at once. The others find mirrors, and work after the anchor has left.
	c.addPair(c.anchor, arriving)
	c.addPair(c.last, arriving)
	for i := range c.pairs {
		p := &c.pairs[i]
		if !p.has(arriving.database) {
			continue
		}
		p.observe(arriving)
		isNew := p.separated == 0 && p.collides(hasPeers)
		if isNew {
			p.separate(c.toSeparate(p))
		}
		if isNew || p.separated == arriving.database {
			colliding = append(colliding, *p)
		}
	}
	for _, found := range colliding { // That database leaves the series, so its other pairs would never end.
		c.pairs = slices.DeleteFunc(c.pairs, func(p pair) bool { return p.separated == 0 && p.has(found.separated) })
	}
	if c.isSeparated(arriving.database) {
		return colliding
	}
	c.last = arriving
	hasAnchorLeft := c.isSeparated(c.anchor.database) || arriving.at-c.anchor.at > micros(pairIdleMax)
	if arriving.database <= c.anchor.database || hasAnchorLeft {
		c.anchor = arriving
	}
	return colliding
}

func (c *contest) isSeparated(database uint16) bool {
	return slices.ContainsFunc(c.pairs, func(p pair) bool { return p.separated == database })
}

// addPair pairs the databases of two points, unless they are a pair already.
func (c *contest) addPair(earlier, arriving point) {
	isTheirPair := func(p pair) bool { return p.has(earlier.database) && p.has(arriving.database) }
	if earlier.database == arriving.database || slices.ContainsFunc(c.pairs, isTheirPair) {
		return
	}
	if c.isSeparated(earlier.database) || c.isSeparated(arriving.database) {
		return
	}
	if len(c.pairs) == pairsPerSeriesMax {
		c.pairs = slices.DeleteFunc(c.pairs, func(p pair) bool {
			return p.separated != 0 || arriving.at-p.began > micros(pairIdleMax)
		})
	}
	if len(c.pairs) < pairsPerSeriesMax {
		c.pairs = append(c.pairs, pair{present: earlier, other: arriving.database, began: earlier.at})
	}
}

// toSeparate returns the database of a colliding pair that gets a tag: the one that began later, unless only that one
// has a mirror, which would then count twice.
func (c *contest) toSeparate(colliding *pair) uint16 {
	hasMirror := func(database uint16) bool {
		return slices.ContainsFunc(c.pairs, func(p pair) bool {
			isColliding := p.has(colliding.present.database) && p.has(colliding.other)
			return p.isMirror && p.has(database) && !isColliding
		})
	}
	earlier := min(colliding.present.database, colliding.other)
	later := max(colliding.present.database, colliding.other)
	if hasMirror(later) && !hasMirror(earlier) {
		return earlier
	}
	return later
}
