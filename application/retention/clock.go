package retention

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// jumpLeast is by how much the clocks have to move against monotonic time to have jumped.
	jumpLeast = 10 * time.Minute
	// agreeLeast is how long clients have to agree with the clocks before the retention time catches up.
	agreeLeast = 30 * time.Minute
	// agreePart is how many samples have to agree with the clocks for each one that does not.
	agreePart = 3
	// catchUpPace is how much faster than real time it catches up: a day in an hour.
	catchUpPace = 24
	// lookMax bounds the time between two calls of Advance that counts for catching up.
	lookMax = 10 * time.Second
	// slack is the part of real time by which the retention time may always run faster. So the seconds that restarts
	// take do not add up. Monotonic clocks are about as exact.
	slack = 1000
	// newMax is how long the clocks of a new cluster may be corrected backwards. It deletes nothing by schedule before.
	newMax = time.Hour
	// doubtMax is how long they may be if clients' samples were rejected as too old and none has agreed with the clocks
	// since: these may be ahead.
	doubtMax = 24 * time.Hour
	// made is when this program already existed: the beginning of 2026. A clock that shows less was never set.
	made metric.Timestamp = 1767225600_000000
)

// Clock is the retention time: the time from which cut-offs are computed. It follows the clocks of the cluster, but it
// advances no faster than real time passes, whatever they show. If it is behind them, it catches up once the timestamps
// of clients agree with the clocks, or an operator confirms these. It does no I/O; times without a date are monotonic.
type Clock struct {
	at      metric.Timestamp // 0: not known yet
	looked  time.Duration    // when Advance was last called
	offset  metric.Timestamp // of the clocks to monotonic time then
	agreed  time.Duration    // how long clients agreed since the clocks jumped, or clients did not agree
	founded time.Duration
	young   bool // it began less than newMax ago in a new cluster, or less than doubtMax while doubted
	doubted bool // clients have not agreed since they last did not
}

// NewClock returns a clock that continues from what is known now. If nothing is, the cluster is new and has nothing to
// lose: its retention time begins with what the clocks show.
func NewClock(known outbound.RetentionTime, now time.Duration) *Clock {
	if known.Young && NeverSet(known.At) {
		known.At = 0
	}
	return &Clock{at: known.At, looked: now, founded: now, young: known.At == 0 || known.Young}
}

// Advance moves the retention time to now, and returns it. It is unknown as long as a new cluster has clocks that were
// never set.
func (c *Clock) Advance(now time.Duration, heard outbound.HeardClocks) outbound.RetentionTime {
	passed := max(now-c.looked, 0)
	c.looked = now
	if c.at == 0 {
		if NeverSet(heard.Now) {
			return outbound.RetentionTime{}
		}
		c.at, c.founded = heard.Now, now
	}
	offset := heard.Now - micros(now)
	if moved := offset - c.offset; max(moved, -moved) >= micros(jumpLeast) {
		c.agreed = 0
	}
	c.offset = offset
	step := passed + passed/slack
	switch w := heard.Witness; {
	case w.Agree < agreePart*w.Differ:
		c.agreed, c.doubted = 0, true
	case w.Agree > 0:
		c.doubted = false
		c.agreed += min(passed, lookMax)
		if c.agreed >= agreeLeast {
			step += (catchUpPace - 1) * min(passed, lookMax)
		}
	}
	if c.at < heard.Now {
		c.at = min(c.at+micros(step), heard.Now)
	}
	if age := now - c.founded; c.young && (age >= doubtMax || age >= newMax && !c.doubted) {
		c.at, c.young = min(c.at, heard.Now), false
	}
	return outbound.RetentionTime{At: c.at, Young: c.young}
}

// Confirm sets the retention time to what an operator has confirmed.
func (c *Clock) Confirm(at metric.Timestamp) { c.at, c.young = at, false }

// NeverSet reports whether a clock that shows at was never set.
func NeverSet(at metric.Timestamp) bool { return at < made }

func micros(d time.Duration) metric.Timestamp { return metric.Timestamp(d.Microseconds()) }
