package promql

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

// clockRule records the time of its evaluation, so a reader shows how old the result was that it saw.
var clockRule = rule.Rule{Record: "clock", Expression: `vector(time())`}

// restart is a single node that is off for a while. It has two hosts, which buffer their samples and whose heat is the
// seconds since the start.
type restart struct {
	*site
	from, until time.Time
	fleet       senders.Fleet
	trace       *trace
}

// inRestart runs a test with a node that will be off for a length of time.
func inRestart(t *testing.T, length time.Duration, test func(r *restart)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &restart{site: newSite(t), from: time.Now().Add(3*time.Minute + time.Second/2)}
		r.until = r.from.Add(length)
		r.fleet.Outages = []senders.Outage{{From: r.from, Until: r.until}}
		for _, name := range []string{"one", "two"} {
			r.fleet.Hosts = append(r.fleet.Hosts, &senders.Host{Name: name, Kind: senders.Telegraf, Joins: time.Now()})
		}
		r.valuesOf = func(sample senders.Sample) map[string]float64 {
			return map[string]float64{"heat": sample.At.Sub(r.until).Seconds()}
		}
		r.trace = &trace{incident: &incident{until: r.until}, firings: map[string][]period{}}
		r.onNotify = r.trace.notify
		test(r)
	})
}

// run takes groups through the stop, until some seconds after it.
func (r *restart) run(seconds int, groups ...rule.Group) {
	r.registry.Set("files", groups)
	r.queue = r.fleet.Samples(r.after(900))
	disruption{reboots: true}.run(r.site, r.fleet.Outages, r.after(seconds))
}

func (r *restart) after(seconds int) time.Time {
	return r.until.Add(time.Duration(seconds) * time.Second)
}

// during returns an expression that has a result while a time is between these seconds after the stop.
func (r *restart) during(expression string, from, until int) string {
	return fmt.Sprintf("%s > %d < %d", expression, r.after(from).Unix(), r.after(until).Unix())
}

func (r *restart) status(name string) rule.GroupStatus {
	all := r.newest.Local()
	return all[slices.IndexFunc(all, func(g rule.GroupStatus) bool { return g.Name == name })]
}

func (r *restart) isOnSchedule(name string) bool {
	g := r.status(name)
	return g.Due(g.LastEvaluation, time.Now()) == 0 && g.Wait.IsZero()
}

// wantFiring expects one page of an alert between these seconds after the stop, and returns its period.
func (r *restart) wantFiring(name string, earliest, latest float64) period {
	r.t.Helper()
	got := r.trace.firings[name]
	if len(got) != 1 || got[0].from < earliest || got[0].from > latest {
		r.t.Errorf("%s fired during %.0f, want once, from between %.0f and %.0f", name, got, earliest, latest)
		return period{}
	}
	return got[0]
}

// wantNoFiring expects that alerts have not fired since the stop.
func (r *restart) wantNoFiring(names ...string) {
	r.t.Helper()
	for _, name := range names {
		if got := r.trace.during(name, 0, math.Inf(1)); len(got) > 0 {
			r.t.Errorf("%s fired during %.0f", name, got)
		}
	}
}

// wantFresh expects that a copy of the clock was never older than age at the evaluations of a group since the stop.
func (r *restart) wantFresh(g rule.Group, name string, age time.Duration) {
	r.t.Helper()
	for at := g.Next(r.from); at.Before(time.Now().Add(-g.Interval)); at = g.Next(at) {
		if got := r.valueAt(name, at); got < float64(at.Add(-age).Unix()) {
			r.t.Errorf("%v after the stop, %s is %.0f, want about %d", at.Sub(r.until), name, got, at.Unix())
			return
		}
	}
}

func groupEvery(seconds int, name string, rules ...rule.Rule) rule.Group {
	return rule.Group{File: "f", Name: name, Interval: time.Duration(seconds) * time.Second, Rules: rules}
}

// heavyGroup returns a group that records the clock, and takes this long for an overdue evaluation.
func (r *restart) heavyGroup(took time.Duration) rule.Group {
	r.catchUpTime = map[string]time.Duration{heavyExpression: took}
	return groupEvery(20, "heavy", clockRule, rule.Rule{Record: "seven", Expression: heavyExpression})
}

// TestCatchUpFollowsTheGroupThatItReads has a recording group that takes about 450 seconds to catch up.
func TestCatchUpFollowsTheGroupThatItReads(t *testing.T) {
	t.Parallel()
	inRestart(t, 30*time.Minute, func(r *restart) {
		heavy := r.heavyGroup(4 * time.Second)
		light := groupEvery(30, "light",
			rule.Rule{Record: "copy", Expression: `clock`},
			rule.Rule{Record: "mixed", Expression: `clock and on () heat`},
			rule.Rule{Record: "own:heat", Expression: `max(heat)`},
			rule.Rule{Alert: "Steady", Expression: `clock`},
			rule.Rule{Alert: "SteadyCopy", Expression: `copy`},
			rule.Rule{Alert: "SteadyMixed", Expression: `clock and on () heat`},
			rule.Rule{Alert: "Absent", Expression: `absent(clock)`},
			rule.Rule{Alert: "AbsentCopy", Expression: `absent(copy)`},
			rule.Rule{Alert: "InTheStop", Expression: r.during(`clock`, -300, 10)},
			rule.Rule{Alert: "InTheWait", Expression: r.during(`clock`, 200, 270)},
			rule.Rule{Alert: "MixedInTheWait", Expression: r.during(`mixed`, 200, 270)},
			rule.Rule{Alert: "Watchdog", Expression: `vector(1)`},
			rule.Rule{Alert: "Free", Expression: r.during(`vector(time())`, 200, 300), For: 30 * time.Second},
			rule.Rule{Alert: "Pushed", Expression: `max(heat) > 200 < 300`},
			rule.Rule{Alert: "OwnRecord", Expression: `own:heat > 200 < 300`},
			rule.Rule{Alert: "OwnRecordInTheWait", Expression: `own:heat > -300 < 70`},
		)
		r.fleet.Hosts[1].Leaves = r.from
		r.run(60, heavy, light)
		forClients := rule.Wait{Selector: "heat", Deadline: r.until.Add(grace)}
		if got := r.status("light").Wait; got.Selector != "heat" || !got.Deadline.Equal(forClients.Deadline) {
			t.Errorf("Wait=%v, want %v", got, forClients)
		}
		r.runUntil(r.after(300))
		if got := r.status("light").Wait; got != (rule.Wait{Group: heavy.Key()}) {
			t.Errorf("Wait=%v, want one for the heavy group", got)
		}
		r.runUntil(r.after(600))

		for _, name := range []string{"Steady", "SteadyCopy", "SteadyMixed"} {
			if p := r.wantFiring(name, -2000, -1800); p.until < 600 {
				t.Errorf("%s was resolved after %.0f s", name, p.until)
			}
		}
		r.wantNoFiring("Absent", "AbsentCopy", "InTheStop")
		for _, name := range []string{"InTheWait", "MixedInTheWait"} {
			if p := r.wantFiring(name, 400, 500); p.until-p.from < 45 {
				t.Errorf("%s fired during %.0f, which is too brief for a router", name, p)
			}
		}
		r.wantFiring("OwnRecordInTheWait", 120, 150)
		r.wantFiring("Free", 230, 260)
		for _, name := range []string{"Pushed", "OwnRecord"} {
			if p := r.wantFiring(name, 200, 250); p.until > 350 {
				t.Errorf("%s was resolved only after %.0f s", name, p.until)
			}
		}
		previous := 0.
		for _, beat := range r.trace.heartbeats {
			if beat-previous > 31 {
				t.Errorf("nothing was notified between %.0f and %.0f s", previous, beat)
			}
			previous = beat
		}
		r.wantFresh(light, "copy", 2*heavy.Interval)
		r.wantFresh(light, "mixed", 2*heavy.Interval)
		if logged := r.mu.waits["light"]; len(logged) != 2 || !r.isOnSchedule("light") {
			t.Errorf("the waits %v were logged, and the status is %+v", logged, r.status("light"))
		}
	})
}

// TestOnlyAGroupThatGainsIsAwaited disturbs the recording group from the start on.
func TestOnlyAGroupThatGainsIsAwaited(t *testing.T) {
	t.Parallel()
	light := groupEvery(30, "light", rule.Rule{Record: "copy", Expression: `clock{slo="a"}`})
	f := func(name string, took time.Duration, waits, continues int, disturb func(r *restart, heavy rule.Group)) {
		t.Helper()
		inRestart(t, 30*time.Minute, func(r *restart) {
			heavy := r.heavyGroup(took)
			r.run(1, heavy, light)
			disturb(r, heavy)
			if r.runUntil(r.after(waits)); r.isOnSchedule("light") {
				t.Errorf("%s: the reader does not wait after %d s", name, waits)
			}
			for _, seconds := range []int{continues, continues + 30, continues + 60} {
				if r.runUntil(r.after(seconds)); !r.isOnSchedule("light") {
					t.Errorf("%s: the reader is behind after %d s", name, seconds)
				}
			}
		})
	}
	f("stuck", time.Second, 55, 65, func(r *restart, heavy rule.Group) { r.set(func() { r.mu.unowned = heavy.Key() }) })
	f("removed", time.Second, 1, 3, func(r *restart, _ rule.Group) { r.registry.Set("files", []rule.Group{light}) })
	f("other labels", time.Second, 1, 3, func(r *restart, heavy rule.Group) {
		heavy.Rules = slices.Clone(heavy.Rules)
		heavy.Rules[0].Labels = map[string]string{"slo": "b"}
		r.registry.Set("files", []rule.Group{heavy, light})
	})
	f("slower than its interval", 15*time.Second, 55, 95, func(r *restart, heavy rule.Group) {
		heavy.Interval = 10 * time.Second
		r.registry.Set("files", []rule.Group{heavy, light})
	})
}

func TestGroupsThatReadEachOtherCatchUp(t *testing.T) {
	t.Parallel()
	inRestart(t, 20*time.Minute, func(r *restart) {
		first := groupEvery(10, "first", clockRule, rule.Rule{Record: "b", Expression: `a`})
		second := groupEvery(10, "second",
			rule.Rule{Record: "a", Expression: `clock`}, rule.Rule{Record: "c", Expression: `b`})
		r.run(15, first, second)
		if !r.isOnSchedule("first") || !r.isOnSchedule("second") {
			t.Errorf("the groups are still behind: %+v", r.newest.Local())
		}
		r.wantFresh(second, "c", 4*second.Interval)
	})
}

// TestScrapedResultsOfAPostponedGroupAreRead has a dead host, for which both groups wait.
func TestScrapedResultsOfAPostponedGroupAreRead(t *testing.T) {
	t.Parallel()
	inRestart(t, 10*time.Minute, func(r *restart) {
		r.fleet.Hosts[1].Leaves = r.from
		onTime := r.during(`clock`, 20, 70)
		r.run(110,
			groupEvery(10, "records", clockRule, rule.Rule{Record: "all:heat", Expression: `max(heat)`}),
			groupEvery(10, "alerts", rule.Rule{Alert: "Hot", Expression: `heat > 1000`},
				rule.Rule{Record: "copy", Expression: onTime}, rule.Rule{Alert: "OnTime", Expression: `copy`}),
		)
		if p := r.wantFiring("OnTime", 20, 40); p.until > 90 {
			t.Errorf("the alert was resolved only after %.0f s", p.until)
		}
	})
}

// TestLatePeakSurvivesTheWaitForAGroup has a peak in the first postponed evaluation, which needs no other group yet.
func TestLatePeakSurvivesTheWaitForAGroup(t *testing.T) {
	t.Parallel()
	inRestart(t, 10*time.Second, func(r *restart) {
		r.fleet.Hosts[1].Leaves = r.from
		heavy := groupEvery(20, "heavy", rule.Rule{Record: "all:heat", Expression: `max(heat)`})
		r.catchUpTime = map[string]time.Duration{`max(heat)`: 8 * time.Second}
		light := groupEvery(20, "light", rule.Rule{Record: "copy", Expression: `all:heat`})
		for n := 0; light.Next(r.from).Before(r.until) || !light.Next(r.from).Before(heavy.Next(r.from)); n++ {
			light.Name = fmt.Sprint("light", n/20)
			heavy.Name = fmt.Sprint("heavy", n)
		}
		first := int(light.Next(r.from).Sub(r.until).Seconds())
		peak := r.during(`vector(time())`, first-5, first+5) + ` and on () avg(heat)`
		light.Rules = append(light.Rules, rule.Rule{Alert: "Peak", Expression: peak})
		r.run(200, heavy, light)
		r.wantFiring("Peak", 120, 122)
	})
}

// TestLongCatchUpOfALaneLeavesTimeForNotifications has a heavy group that waits for a dead host.
func TestLongCatchUpOfALaneLeavesTimeForNotifications(t *testing.T) {
	t.Parallel()
	inRestart(t, 20*time.Minute, func(r *restart) {
		r.fleet.Hosts[1].Leaves = r.from
		g := r.heavyGroup(1500 * time.Millisecond) // for about 100 seconds
		g.Rules = append(g.Rules,
			rule.Rule{Alert: "Hot", Expression: `heat{host="one"} > 10`},
			rule.Rule{Alert: "Dead", Expression: `heat{host="two"} > 10`},
			rule.Rule{Alert: "Free", Expression: r.during(`clock`, 70, 900)},
			rule.Rule{Record: "copy", Expression: `clock * one`},
		)
		r.run(150, g, groupEvery(20, "other", rule.Rule{Record: "one", Expression: `vector(1)`}))
		r.wantFresh(g, "copy", time.Second)
		r.wantFiring("Hot one", 60, 65)
		r.wantFiring("Free", 90, 105)
		if !r.isOnSchedule("heavy") {
			t.Error("the group has evaluated the rules again that were ahead")
		}
	})
}

// TestRebootWithNewLabels has two senders that are off with the node. One returns under another name.
func TestRebootWithNewLabels(t *testing.T) {
	t.Parallel()
	inRestart(t, 10*time.Minute, func(r *restart) {
		const silent = `group by (%[1]s) (present_over_time(heat[1d])) unless on (%[1]s) present_over_time(heat[2m])`
		r.fleet.Hosts[0].Leaves = r.from
		r.fleet.Hosts[1].Leaves = r.from
		r.fleet.Hosts = append(r.fleet.Hosts, &senders.Host{Name: "new", Kind: senders.Telegraf, Joins: r.after(15)})
		r.run(240, groupEvery(15, "g",
			rule.Rule{Alert: "NoTraffic", Expression: `(sum(deriv(heat[2m])) or vector(0)) < 0.1`, For: time.Minute},
			rule.Rule{Alert: "Down", Expression: `absent(heat) or max(heat) < -1e6`, For: time.Minute},
			rule.Rule{Alert: "ServiceSilent", Expression: fmt.Sprintf(silent, "job")},
			rule.Rule{Alert: "HostSilent", Expression: fmt.Sprintf(silent, "host")},
			rule.Rule{Alert: "Peak", Expression: `avg(heat) > 10 < 70`},
			rule.Rule{Alert: "FirstPeak", Expression: `avg(min_over_time(heat[30s]) < 25) > 0`},
		))
		r.wantNoFiring("NoTraffic", "Down", "ServiceSilent")
		r.wantFiring("HostSilent two", 120, 125)
		r.wantFiring("Peak", 120, 125)
		r.wantFiring("FirstPeak", 120, 125)
	})
}

// TestIncidentOnANewSeriesIsPaged has a bad rollout while only the node is off. It is fixed during the wait.
func TestIncidentOnANewSeriesIsPaged(t *testing.T) {
	t.Parallel()
	inRestart(t, 5*time.Minute, func(r *restart) {
		r.fleet.Hosts[0].Leaves = r.from
		r.fleet.Hosts[1].Joins = r.after(-240)
		r.run(200, groupEvery(15, "g",
			rule.Rule{Alert: "Low", Expression: `min_over_time(heat{host="two"}[1m]) < 0`, For: 2 * time.Minute},
			rule.Rule{Alert: "High", Expression: `max(-heat < 240) > -45`, For: 2 * time.Minute},
		))
		r.wantFiring("Low two", 0, 125)
		r.wantFiring("High", 0, 125)
	})
}

// TestSlowGroupSkipsAfterAWait has a rule that runs ahead, and takes longer than its interval.
func TestSlowGroupSkipsAfterAWait(t *testing.T) {
	t.Parallel()
	inRestart(t, 20*time.Minute, func(r *restart) {
		r.fleet.Hosts[1].Leaves = r.from
		g := r.heavyGroup(15 * time.Second)
		g.Rules = append(g.Rules, rule.Rule{Record: "all:heat", Expression: `max(heat)`})
		r.run(1, g)
		g.Interval = 10 * time.Second
		r.registry.Set("files", []rule.Group{g})
		r.runUntil(r.after(400))
		if got := r.status("heavy"); got.Skipped == 0 || len(r.mu.waits) == 0 {
			t.Errorf("after the waits %v, the status is %+v", r.mu.waits, got)
		}
	})
}

// TestReaderFollowsInBatches looks at a reader twice in a second in which the other group evaluates several times.
func TestReaderFollowsInBatches(t *testing.T) {
	t.Parallel()
	inRestart(t, 10*time.Minute, func(r *restart) {
		r.run(
			2,
			r.heavyGroup(200*time.Millisecond),
			groupEvery(30, "light", rule.Rule{Record: "c", Expression: `clock`}),
		)
		second := time.Now().Truncate(time.Second).Add(time.Second)
		r.runUntil(second.Add(50 * time.Millisecond))
		before := r.status("light").LastEvaluation
		r.runUntil(second.Add(950 * time.Millisecond))
		if after := r.status("light"); !after.LastEvaluation.Equal(before) || after.Wait.IsZero() {
			t.Errorf("the reader has polled within a second, from %v to %+v", before, after)
		}
	})
}

// TestWaitEndsWithTheBacklogs has a second outage, of one shard, soon after the clients have returned from the first.
func TestWaitEndsWithTheBacklogs(t *testing.T) {
	t.Parallel()
	for lost := range shards { // The shard of the journal ends the ownership too.
		checkSecondOutage(t, lost)
	}
}

func checkSecondOutage(t *testing.T, lost int) {
	t.Helper()
	inRestart(t, time.Minute, func(r *restart) {
		second := senders.Outage{From: r.after(50), Until: r.after(70)}
		r.fleet.Hosts[1].Backoff = 20 * time.Second
		r.fleet.Outages = append(r.fleet.Outages, second)
		r.queue = r.fleet.Samples(r.after(900))
		r.registry.Set(
			"files",
			[]rule.Group{groupEvery(10, "g", rule.Rule{Record: "all:heat", Expression: `max(heat)`})},
		)
		disruption{reboots: true}.run(r.site, r.fleet.Outages[:1], r.until)
		want := func(seconds int, waits bool) {
			t.Helper()
			if r.runUntil(r.after(seconds)); r.isOnSchedule("g") == waits {
				t.Errorf("after %d s the status is %+v", seconds, r.status("g"))
			}
		}
		want(15, true)
		want(45, false)
		r.runUntil(second.From)
		r.set(func() { r.mu.lost = r.shards.All()[lost : lost+1] })
		r.runUntil(second.Until)
		r.set(func() { r.mu.lost = nil })
		want(85, true)
		want(115, false)
	})
}

// TestUnsavedOutageStopsNoGroupWithoutClients fails only the writes of the outage's record.
func TestUnsavedOutageStopsNoGroupWithoutClients(t *testing.T) {
	t.Parallel()
	inRestart(t, time.Minute, func(r *restart) {
		r.mu.failingTag = "__outage__"
		r.run(30, groupEvery(10, "g", clockRule))
		if !r.isOnSchedule("g") {
			t.Errorf("the status is %+v", r.status("g"))
		}
	})
}

// TestFullDiskInAWaitResolvesNothing fills the disk as the wait ends, so that no sender can write.
func TestFullDiskInAWaitResolvesNothing(t *testing.T) {
	t.Parallel()
	inRestart(t, time.Minute, func(r *restart) {
		r.fleet.Hosts[0].Leaves = r.after(119)
		r.fleet.Hosts[1].Leaves = r.from
		r.run(119, groupEvery(10, "g", rule.Rule{Alert: "Hot", Expression: `max_over_time(heat[30s])`}))
		notifications := 0
		r.set(func() {
			r.mu.isFull = true
			r.onNotify = func(alerts []rule.Alert) {
				notifications++
				r.trace.notify(alerts)
			}
		})
		r.runUntil(r.after(600))
		if p := r.wantFiring("Hot one", -300, -60); p.until < 600 {
			t.Errorf("the alert was resolved after %.0f s", p.until)
		}
		if notifications > 12 {
			t.Errorf("%d notifications in eight minutes, want about one a minute", notifications)
		}
	})
}
