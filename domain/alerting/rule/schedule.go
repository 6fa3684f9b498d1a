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

// Slot returns the latest time, up to now, at which g is due. Groups are spread over their interval, in whole seconds
// if the interval is, because Prometheus stores activeAt in seconds.
func (g *Group) Slot(now time.Time) time.Time {
	grain := time.Second
	if g.Interval%time.Second != 0 {
		grain = time.Millisecond // the resolution of PromQL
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

// Phase returns how long after each multiple of its interval, counted from 1970, g is due.
func (g *Group) Phase() time.Duration { return time.Duration(g.Next(time.Unix(0, -1)).UnixNano()) }

// Due returns how many evaluations of g are due after last and up to now.
func (g *Group) Due(last, now time.Time) int {
	next := g.Next(last)
	if next.After(now) {
		return 0
	}
	return int(now.Sub(next)/g.Interval) + 1
}

// RuleKeys returns a key for each rule of g that identifies its state across changes of the group. It is made of the
// rule's name and labels, and its position among the rules for which those are equal.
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
