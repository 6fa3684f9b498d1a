package lastresort

import "time"

const (
	// flapsMin outages of probeValid each add up to outageAfter.
	flapsMin = int(outageAfter / probeValid)
	// stableAfter is how long no outage must be noticed for the count to start over. Noticing one takes probeValid.
	stableAfter = 2 * probeValid
)

// flapCounter counts the outages of a shard that only brief recoveries separate.
type flapCounter struct {
	outages  int
	down     bool
	lastDown time.Duration // uptime
}

// observe takes the state of the shard, and reports whether it is flapping.
func (c *flapCounter) observe(down bool, now time.Duration) bool {
	if now-c.lastDown > stableAfter {
		c.outages = 0
	}
	if down && !c.down {
		c.outages++
	}
	if down {
		c.lastDown = now
	}
	c.down = down
	return c.outages >= flapsMin
}
