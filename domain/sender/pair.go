package sender

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// turnsMin is how often a series must change its database. A renaming changes it once, and a batch that a mirror
	// has lost twice.
	turnsMin = 3
	// turnsOfCountersMin is how often two counters must do so if other nodes may get some of their writes. The chance
	// that a mirrored gauge looks like them for so long is below 1e-12.
	turnsOfCountersMin = 16
	// turnIdleMax is the time without a turn after which earlier ones no longer count.
	turnIdleMax = 48 * time.Hour
	// stoppedAfter is the least time without a point after which the database that kept a series has left it.
	stoppedAfter = 10 * time.Minute
)

// point is a sample of a database.
type point struct {
	at       metric.Timestamp
	value    float64
	database uint16
}

// pair compares two databases in one series.
type pair struct {
	present point            // of the database whose turn it is; a mirror would repeat it
	began   metric.Timestamp // this turn
	since   metric.Timestamp // the first of the turns
	// valueBefore is the last value of the other database. turnsOfCounters counts the turns in which both databases
	// kept to levels of their own, as two counters do.
	valueBefore float64

	other uint16
	// separated is the database that must get a tag, once the two have collided. From then on, present is the newest
	// point of the database that keeps the series.
	separated              uint16
	turns, turnsOfCounters uint8
	isAwaited              bool // the other database has older points, and will reach the present one
	hasConflict            bool // the two had different values for one timestamp
	isMirror               bool // the two have had equal values other than 0
}

func (p *pair) has(database uint16) bool {
	return p.present.database == database || p.other == database
}

// observe compares a point of one of the two databases.
func (p *pair) observe(arriving point) {
	isPresent := arriving.database == p.present.database
	isOlder := arriving.at < p.present.at
	switch {
	case isPresent:
		if !p.isAwaited && !isOlder {
			p.present = arriving
		}
	case p.separated != 0:
		// The turns that showed the collision took more than two intervals of the senders.
		if arriving.at-p.present.at > max(p.began-p.since, micros(stoppedAfter)) {
			*p = pair{present: arriving, other: p.present.database, began: arriving.at}
		}
	case isOlder:
		p.isAwaited = true
	case arriving.value == p.present.value:
		p.turns = 0
		p.isMirror = p.isMirror || arriving.value != 0
		p.handOver(arriving)
	default:
		p.countTurn(arriving)
		p.handOver(arriving)
	}
}

func (p *pair) handOver(arriving point) {
	p.other = p.present.database
	p.present = arriving
	p.isAwaited = false
}

// countTurn counts a point of the other database that has another value than the present one.
func (p *pair) countTurn(arriving point) {
	last := p.present
	if arriving.at-p.began > micros(turnIdleMax) {
		p.turns = 0
	}
	switch p.turns {
	case 0:
		p.since = last.at
		p.hasConflict = false
	case 1: // The round that made the series contested was not observed.
		p.since -= arriving.at - p.since
	}
	// The higher counter rises, and the lower one neither falls nor reaches it.
	isHigher := arriving.value > p.valueBefore && p.valueBefore > last.value
	isLower := last.value > arriving.value && arriving.value >= p.valueBefore
	p.turnsOfCounters = min(p.turnsOfCounters+1, turnsOfCountersMin)
	if p.turns == 0 || (!isHigher && !isLower) {
		p.turnsOfCounters = 0
	}
	p.turns = min(p.turns+1, turnsMin)
	p.hasConflict = p.hasConflict || arriving.at == last.at
	p.began = arriving.at
	p.valueBefore = last.value
}

// collides reports whether the turns so far show two senders.
func (p *pair) collides(hasPeers bool) bool {
	isNoMirror := !hasPeers || p.hasConflict || p.turnsOfCounters == turnsOfCountersMin
	return p.turns == turnsMin && isNoMirror
}

// separate notes which database must get a tag.
func (p *pair) separate(database uint16) {
	if p.present.database == database {
		p.present.database = p.other
	}
	p.other = database
	p.separated = database
	p.isAwaited = false
}
