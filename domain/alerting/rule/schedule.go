package rule

import (
	"hash/fnv"
	"strconv"
	"time"
)

// Key identifies a group on every node.
type Key struct{ File, Name string }

// String returns the file and the name.
func (k Key) String() string { return k.File + ";" + k.Name }

// Key returns the key of g.
func (g *Group) Key() Key { return Key{g.File, g.Name} }

// Slot returns the newest time until now at which g is due. Groups are spread over their interval, in whole seconds if the interval has
// such, since Prometheus keeps the beginnings of alerts in seconds.
func (g *Group) Slot(now time.Time) time.Time {
	grain := time.Second
	if g.Interval%time.Second != 0 {
		grain = time.Millisecond // the times of samples in PromQL
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(g.Key().String()))
	offset := time.Duration(h.Sum64()%uint64(max(g.Interval/grain, 1))) * grain
	since := now.Add(-offset).UnixNano()
	back := since % int64(g.Interval)
	if back < 0 {
		back += int64(g.Interval)
	}
	return time.Unix(0, since-back).Add(offset).UTC()
}

// Next returns the first time after last at which g is due.
func (g *Group) Next(last time.Time) time.Time { return g.Slot(last).Add(g.Interval) }

// Due returns how many times after last and until now g is due.
func (g *Group) Due(last, now time.Time) int {
	next := g.Next(last)
	if next.After(now) {
		return 0
	}
	return int(now.Sub(next)/g.Interval) + 1
}

// RuleKeys returns a key for each rule of g, by which its state is known after a change of the group: its name and labels, and which of
// those with equal ones it is.
func (g *Group) RuleKeys() []string {
	keys := make([]string, len(g.Rules))
	seen := map[uint64]int{}
	for i, r := range g.Rules {
		h := fnv.New64a()
		_, _ = h.Write([]byte(r.Record + "\xff" + r.Alert + "\xff" + LabelsKey(r.Labels)))
		sum := h.Sum64()
		keys[i] = strconv.FormatUint(sum, 36) + "-" + strconv.Itoa(seen[sum])
		seen[sum]++
	}
	return keys
}
