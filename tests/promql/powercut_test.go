package promql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

const (
	// referenceStopMax is the longest stop in the runs that are references. A longer one would give the rules the same
	// results at its end.
	referenceStopMax = 10 * time.Minute
	// heavyExpression is that of the rule which makes a recording group slow to catch up.
	heavyExpression = `vector(7)`
)

// newPowerCut returns an incident in which the senders are off with the node. Some return under new names, and a heavy
// recording group feeds the alerts. In the lossless and the undisturbed run, the senders only restart.
func newPowerCut(n uint64, kind runKind) *incident {
	c := &incident{seed: n, random: rand.New(rand.NewPCG(n, 8)), isBuffered: n%2 == 0, isPowerCut: true}
	c.disruption = disruption{name: "power cut", times: 1, reboots: true}
	c.interval = time.Duration([]int{15, 30, 60, 60}[c.random.IntN(4)]) * time.Second
	c.length = time.Duration([]int{10, 50, 110, 240, 600, 1200, 3600}[n%7]) * time.Second
	if n%7 == 6 {
		c.interval = time.Minute
		c.length = []time.Duration{time.Hour, 10 * time.Hour, 60 * time.Hour}[n/7%3]
	}
	overdue := int(min(c.length, 24*time.Hour)/c.interval) + 1
	c.heavyTime = min(c.between(20, 300)/time.Duration(overdue), c.interval/4)
	// More evaluations become due during the wait for clients, and during the catch-up.
	work := c.heavyTime.Seconds() * float64(overdue+int(grace/c.interval)+1)
	c.catchUp = time.Duration(work/(1-c.heavyTime.Seconds()/c.interval.Seconds())) * time.Second
	if kind != actual && c.length > referenceStopMax {
		time.Sleep(c.length - referenceStopMax)
		c.length = referenceStopMax
	}
	c.start = time.Now()
	c.outages = c.disruption.outages(c.start.Add(c.between(330, 390)))
	c.from = c.outages[0].From
	c.until = c.outages[0].Until
	c.end = c.until.Add(6*time.Minute + c.catchUp)
	c.setGroups()
	c.addServiceRules()
	c.setRebootingFleet(kind)
	c.setPeaks()
	return c
}

// addServiceRules adds rules that take all hosts for one service.
func (c *incident) addServiceRules() {
	alerting, recording := &c.groups[0], &c.groups[1]
	for i := range alerting.Rules { // They must remember a host over a weekend.
		alerting.Rules[i].Expression = strings.ReplaceAll(alerting.Rules[i].Expression, "[1d]", "[7d]")
	}
	alerting.Rules = append(alerting.Rules,
		rule.Rule{Record: "chained:traffic", Expression: `other:traffic`},
		rule.Rule{Alert: "NoTraffic", Expression: `(sum(rate(requests_total[2m])) or vector(0)) < 1`},
		rule.Rule{Alert: "Down", Expression: `absent(heat) or max(heat) < 0`},
		rule.Rule{Alert: "NoReplicas", Expression: `(count(present_over_time(heat[90s])) or vector(0)) < 1`},
		rule.Rule{Alert: "ServiceAge", Expression: `time() - max(timestamp(heat)) > 90`},
		rule.Rule{
			Alert:      "ServiceSilent",
			Expression: `group(present_over_time(heat[7d])) unless group(present_over_time(heat[2m]))`,
		},
		rule.Rule{Alert: "OtherNoTraffic", Expression: `(other:traffic or vector(0)) < 1`, For: 2 * time.Minute},
		rule.Rule{Alert: "OtherAbsent", Expression: `absent(other:heavy)`, For: time.Minute},
		rule.Rule{Alert: "OtherSteady", Expression: `other:heavy > 0`},
	)
	recording.Rules = append(recording.Rules, rule.Rule{Record: "other:heavy", Expression: heavyExpression})
}

// setRebootingFleet renames no host, every other one, or all. One may stay dead.
func (c *incident) setRebootingFleet(kind runKind) {
	c.fleet = senders.New(c.seed, c.start, 4, senders.Telegraf, senders.RemoteWrite)
	renamed, hasDeadHost := c.random.IntN(3), c.random.IntN(3) == 0
	for i, old := range slices.Clone(c.fleet.Hosts) {
		old.Name = fmt.Sprint("h", i)
		old.Kind.Drops = !c.isBuffered && i%2 == 1
		next := *old
		next.Joins = c.until.Add(c.between(-5, 30)) // Some start before the node.
		if i == 0 && hasDeadHost {
			old.Leaves = c.from
			c.dead = append(c.dead, old.Name)
			continue
		}
		if renamed == 2 || (renamed == 1 && i%2 == 1) {
			next.Name += "c"
			c.dead = append(c.dead, old.Name)
		}
		old.Leaves = next.Joins
		if kind == actual || kind == hindsight {
			old.Leaves = c.from
		}
		c.fleet.Hosts = append(c.fleet.Hosts, &next)
	}
}
