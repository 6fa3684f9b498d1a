package promql

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

// usualTraffic is the requests per second of an incident's eight hosts.
const usualTraffic = 80.

// incident is a seeded outage, around which hosts die and values peak.
type incident struct {
	disruption
	seed       uint64
	random     *rand.Rand
	isBuffered bool // no sender drops the samples of a failed request
	interval   time.Duration
	groups     []rule.Group
	fleet      *senders.Fleet
	dead       []string
	peaks      map[string][2]time.Time // by host, or by what peaks on all hosts
	outages    []senders.Outage
	// isPowerCut is set if the senders are off with the node.
	isPowerCut bool
	// heavyTime is how long the recording group takes for an overdue evaluation, and catchUp for all of them.
	heavyTime, catchUp time.Duration

	start, from, until, end time.Time
}

func newIncident(n uint64) *incident {
	c := &incident{seed: n, random: rand.New(rand.NewPCG(n, 7)), isBuffered: n%2 == 0, start: time.Now()}
	c.disruption = []disruption{
		{name: "reboot", times: 1, reboots: true},
		{name: "reboot", times: 1, reboots: true},
		{name: "lost quorum", times: 1},
		{name: "handover", times: 1, handover: true},
		{name: "two reboots", times: 2, reboots: true},
	}[c.random.IntN(5)]
	c.interval = time.Duration([]int{15, 30, 60, 60}[c.random.IntN(4)]) * time.Second
	c.length = time.Duration([]int{10, 50, 110, 240, 600}[n%5]/c.times) * time.Second
	c.outages = c.disruption.outages(c.start.Add(c.between(330, 390)))
	c.from = c.outages[0].From
	c.until = c.outages[c.times-1].Until
	c.end = c.until.Add(6 * time.Minute)
	c.setGroups()
	c.setFleet()
	c.setPeaks()
	return c
}

// between takes seconds.
func (c *incident) between(least, most int) time.Duration {
	return time.Duration(least*1000+c.random.IntN((most-least)*1000)) * time.Millisecond
}

// since returns the seconds since the end of the outage.
func (c *incident) since(at time.Time) float64 { return at.Sub(c.until).Seconds() }

// delayMax returns the seconds by which the page of an alert may be delayed.
func (c *incident) delayMax(name string) float64 {
	delay := grace + c.interval + 5*time.Second
	if strings.HasPrefix(name, "Other") {
		delay += c.catchUp
	}
	return delay.Seconds()
}

func (c *incident) setGroups() {
	const traffic = `sum(rate(requests_total[1m]))`
	const ratio = `sum(rate(errors_total[1m])) / ` + traffic
	const silent = `group by (host) (present_over_time(heat[1d])) unless on (host) present_over_time(heat[2m])`
	g := rule.Group{File: "f", Name: fmt.Sprint("g", c.seed), Interval: c.interval, Rules: []rule.Rule{
		{Record: "own:ratio", Expression: ratio},
		{Alert: "Watchdog", Expression: `vector(1)`},
		{Alert: "Unpushed", Expression: fmt.Sprintf(`vector(time()) > %d`, c.until.Unix()+10)},
		{Alert: "Silent", Expression: silent},
		{Alert: "Absent", Expression: `absent(heat{host="h0"}) or absent(heat{host="h5"})`},
		{Alert: "SumSpelled", Expression: `sum(load) > 2 * 100`},
	}}
	for _, r := range []rule.Rule{
		{Alert: "Hot", Expression: `heat > 90`},
		{Alert: "Age", Expression: `time() - timestamp(heat) > 60`},
		{Alert: "Gone", Expression: `absent_over_time(heat{host="h0"}[1m]) or absent_over_time(heat{host="h5"}[1m])`},
		{Alert: "SumAbove", Expression: `sum(load) > 200`},
		{Alert: "SumBelow", Expression: traffic + ` < 40`},
		{Alert: "Average", Expression: `avg(load) > 22`},
		{Alert: "Ratio", Expression: ratio + ` > 0.08`},
		{Alert: "Lasting", Expression: `rate(requests_total{host=~"h[05]"}[90s]) > 0`},
		{Alert: "OwnRecord", Expression: `own:ratio > 0.08`},
		{Alert: "OtherRecord", Expression: `other:traffic < 40`},
	} {
		g.Rules = append(g.Rules, r, rule.Rule{Alert: r.Alert + "For", Expression: r.Expression, For: time.Minute})
	}
	other := rule.Group{
		File: "f", Name: "o", Interval: c.interval, Rules: []rule.Rule{{Record: "other:traffic", Expression: traffic}},
	}
	for other.Phase() == g.Phase() { // They would race.
		other.Name += "o"
	}
	c.groups = []rule.Group{g, other}
}

func (c *incident) setFleet() {
	c.fleet = senders.New(c.seed, c.start, 4, senders.Telegraf, senders.RemoteWrite)
	hosts := c.fleet.Hosts
	for i, h := range hosts {
		h.Name = fmt.Sprint("h", i)
		h.Kind.Drops = !c.isBuffered && (i%2 == 1 || c.seed%8 == 7)
	}
	hosts[7].Backoff = c.between(0, 100)
	switch c.seed % 3 {
	case 1: // A host dies.
		hosts[0].Leaves = []time.Time{c.from, c.until}[c.random.IntN(2)].Add(c.between(-40, 40))
		c.dead = []string{hosts[0].Name}
	case 2: // Two pods are replaced.
		for _, old := range hosts[6:8] {
			next := *old
			old.Leaves = c.from.Add(c.between(0, int(-c.since(c.from))+20))
			next.Name = old.Name + "b"
			next.Joins = old.Leaves
			c.fleet.Hosts = append(c.fleet.Hosts, &next)
			c.dead = append(c.dead, old.Name)
		}
	}
}

func (c *incident) setPeaks() {
	c.peaks = map[string][2]time.Time{}
	for _, name := range []string{"h1", "h2", "h4", "load", "dip", "errors"} {
		begins := c.until.Add(c.between(-30, 90))
		if length := c.between(20, 100); c.random.IntN(3) > 0 {
			c.peaks[name] = [2]time.Time{begins, begins.Add(length)}
		}
	}
	c.peaks["h3"] = [2]time.Time{c.until.Add(c.between(-30, 60)), c.end}
	before := c.from.Add(-c.between(20, 50)) // pending as the outage begins
	c.peaks["h0"] = [2]time.Time{before, before.Add(c.between(20, 100))}
}

func (c *incident) valuesOf(sample senders.Sample) map[string]float64 {
	v := c.valuesAt(sample)
	if c.isPowerCut { // Counters begin at zero.
		first := c.valuesAt(senders.Sample{Host: sample.Host, At: sample.Host.Joins})
		v["requests_total"] -= first["requests_total"]
		v["errors_total"] -= first["errors_total"]
	}
	return v
}

func (c *incident) valuesAt(sample senders.Sample) map[string]float64 {
	name := strings.TrimSuffix(sample.Host.Name, "c")
	in := func(name string) float64 {
		if p := c.peaks[name]; sample.At.After(p[0]) && sample.At.Before(p[1]) {
			return 1
		}
		return 0
	}
	spent := func(name string) float64 {
		p := c.peaks[name]
		return max(0, min(sample.At.Sub(p[0]), p[1].Sub(p[0])).Seconds())
	}
	v := map[string]float64{
		"heat": 100 * in(name), "load": 10 + 30*in("load"),
		"requests_total": 10*sample.At.Sub(c.start).Seconds() - 9*spent("dip"), "errors_total": 3 * spent("errors"),
	}
	if name == "h2" { // unlike the fleet's average
		v["load"] += 30
		v["errors_total"] += v["requests_total"] / 4
	}
	return v
}

// runKind is a way to run an incident. Only the first interrupts the evaluator; the others are references.
type runKind int

const (
	actual      runKind = iota
	hindsight           // all samples that ever arrive are there from the start
	lossless            // and so are those that the outage has destroyed
	undisturbed         // all samples arrive with their ordinary delays
)

// trace is what one run has notified and recorded.
type trace struct {
	*incident
	firings    map[string][]period // by the name and host of an alert
	firedAt    map[string]time.Time
	heartbeats []float64 // the notifications with the Watchdog after the outage
	recorded   []float64
}

type traces [undisturbed + 1]*trace

func (c *incident) trace(t *testing.T, kind runKind) *trace {
	t.Helper()
	tr := &trace{incident: c, firings: map[string][]period{}}
	s := newSite(t, c.groups...)
	s.queryTime = 5 * time.Millisecond
	s.catchUpTime = map[string]time.Duration{heavyExpression: c.heavyTime}
	s.valuesOf = c.valuesOf
	s.onNotify = tr.notify
	if kind == actual || kind == hindsight {
		c.fleet.Outages = c.outages
	}
	s.queue = c.fleet.Samples(c.end.Add(time.Minute))
	if kind == hindsight || kind == lossless {
		for i := range s.queue {
			s.queue[i].Arrives = c.start
		}
	}
	s.runUntil(c.start.Add(3 * time.Minute))
	if kind == actual {
		c.run(s, c.outages, c.end)
	} else {
		c.run(s, nil, c.end)
	}
	first := c.from
	if c.isPowerCut && c.length >= referenceStopMax { // The runs differ in the length of the stop.
		first = c.until.Add(-time.Minute)
	}
	for at := c.groups[1].Next(first); at.Before(c.until.Add(grace)); at = c.groups[1].Next(at) {
		tr.recorded = append(tr.recorded, s.valueAt(`sum(other:traffic)`, at))
		if c.isPowerCut {
			tr.recorded = append(tr.recorded, s.valueAt(`sum(chained:traffic)`, at))
		}
	}
	return tr
}

func (tr *trace) notify(alerts []rule.Alert) {
	now, firedAt := tr.since(time.Now()), map[string]time.Time{}
	for _, a := range alerts {
		if a.State == rule.Firing {
			firedAt[nameAndHost(a)] = a.FiredAt
		}
	}
	for name, at := range tr.firedAt {
		if !firedAt[name].Equal(at) {
			tr.firings[name][len(tr.firings[name])-1].until = now
		}
	}
	for name, at := range firedAt {
		if !tr.firedAt[name].Equal(at) {
			tr.firings[name] = append(tr.firings[name], period{from: now, until: math.Inf(1)})
		}
	}
	tr.firedAt = firedAt
	if now >= 0 && !firedAt["Watchdog"].IsZero() {
		tr.heartbeats = append(tr.heartbeats, now)
	}
}
