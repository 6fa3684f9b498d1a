package lastresort

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// outageAfter is how long this node must have been unable to store or to evaluate.
	outageAfter = time.Minute
	// startMax is how long a start may take to reach every shard: machines boot minutes apart, and replay their logs.
	startMax = 5 * time.Minute
	// probeInterval is the pause between two probes.
	probeInterval = 5 * time.Second
	// probeValid is how long after a successful probe the peers are told that this node can store.
	probeValid = 20 * time.Second
	// stallConfirmed is how long stalled groups are watched. After a pause of the process all look stalled at first.
	stallConfirmed = 15 * time.Second
)

// detector decides whether this node has an outage. It is safe for concurrent use.
//
// Its times are uptime, which grows by a tick with each check. So neither a wrong clock nor a pause of the process
// looks like an outage.
type detector struct {
	c  *Config
	mu struct {
		sync.Mutex
		uptime    time.Duration
		started   bool            // a probe has reached all shards
		armedAt   time.Duration   // there is no outage before
		written   []time.Duration // by shard: the last successful probe
		flaps     []flapCounter   // by shard
		hadSpace  time.Duration   // when the disk was last not full
		evaluated time.Duration   // when there was last no stalled group
	}
}

func newDetector(c *Config) *detector {
	d := &detector{c: c}
	d.mu.armedAt = startMax
	d.mu.written = make([]time.Duration, c.Prober.Shards)
	d.mu.flaps = make([]flapCounter, c.Prober.Shards)
	return d
}

// probe runs apart from check, which therefore also notices a write that never returns.
func (d *detector) probe(ctx context.Context) {
	failed := d.c.Prober.probe(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.mu.written {
		if !slices.Contains(failed, shard.ID(i)) {
			d.mu.written[i] = d.mu.uptime
		}
	}
	if len(failed) == 0 {
		d.mu.started = true
		d.mu.armedAt = min(d.mu.armedAt, d.mu.uptime+outageAfter)
	}
}

// hasStarted reports whether a probe has reached all shards, or check would report that none has.
func (d *detector) hasStarted() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.started || d.mu.uptime >= d.mu.armedAt
}

func (d *detector) isStoring() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.started && d.mu.hadSpace == d.mu.uptime && len(d.unwritten(probeValid)) == 0
}

// unwritten returns the shards whose last successful probe is older than age. The caller holds the lock.
func (d *detector) unwritten(age time.Duration) (ids []shard.ID) {
	for i, at := range d.mu.written {
		if d.mu.uptime-at > age {
			ids = append(ids, shard.ID(i))
		}
	}
	return ids
}

// observeFlaps returns the shards that fail again and again. The caller holds the lock.
func (d *detector) observeFlaps(peerStores bool) (ids []shard.ID) {
	for i, at := range d.mu.written {
		flapping := d.mu.flaps[i].observe(!peerStores && d.mu.uptime-at > probeValid, d.mu.uptime)
		if flapping {
			ids = append(ids, shard.ID(i))
		}
	}
	return ids
}

// describeHang returns the cause of an outage if a step has hung for outageAfter, and no other node has its work. A
// hung flush keeps no alert from being sent. A node reports a peer's hang only if it cannot store because of it.
func (d *detector) describeHang(view *ownership.View, peerStores bool) string {
	for _, h := range view.Hangs() {
		isAffected := h.Node == d.c.Self || (h.Kind.Class() == hang.Replication && !peerStores)
		if h.Unreplaced && h.Age >= outageAfter && h.Kind != hang.Flush && isAffected &&
			view.DiskState(h.Node) == ownership.DiskHealthy { // A stalled disk explains the outage itself.
			return fmt.Sprintf("is affected by a hang: on %s, %v; restart %[1]s", h.Node, h.Step)
		}
	}
	return ""
}

// check returns the cause of the outage, or "" if there is none. Call it once a tick.
func (d *detector) check() string {
	view := d.c.Owners.View()
	live, shortage := view.Live, view.Shortage
	peerStores := slices.ContainsFunc(live, func(r ownership.Report) bool { return r.Node != d.c.Self && r.Storing })
	stalls := slices.DeleteFunc(d.c.Evaluator.Stalled(), func(s rule.Stall) bool { return s.For < outageAfter })
	hung := d.describeHang(view, peerStores)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.uptime += tick
	now := d.mu.uptime
	if !shortage.Exists() {
		d.mu.hadSpace = now
	}
	if len(stalls) == 0 {
		d.mu.evaluated = now
	}
	flapping := d.observeFlaps(peerStores)
	switch unwritten := d.unwritten(probeInterval + outageAfter); {
	case now < d.mu.armedAt:
		return ""
	case hung != "":
		return hung
	case !peerStores && len(unwritten) > 0:
		return "cannot store samples or alerts: " + unwritable(unwritten)
	case len(flapping) > 0:
		return "cannot store samples or alerts most of the time: " + unwritable(flapping)
	case !peerStores && now-d.mu.hadSpace > outageAfter:
		return "cannot store samples: " + shortage.String()
	case now-d.mu.evaluated > stallConfirmed: // a group that a peer has taken over is not stalled here
		return fmt.Sprintf("cannot evaluate %d of its rule groups, such as %s: %s",
			len(stalls), stalls[0].Group, stalls[0].Reason)
	}
	return ""
}
