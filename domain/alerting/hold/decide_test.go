package hold_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/hold"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

func second(n int) time.Time { return time.Unix(1e9+int64(n), 0) }

// outage lasts for the 100 seconds before second 0. Evaluations are at second 30.
var outage = hold.Outage{From: second(-100), Until: second(0), FirstUntil: second(0)}

// series returns that of an instance, with a sample every ten seconds in each of these periods.
func series(t *testing.T, instance string, periods ...[2]int) *hold.History {
	t.Helper()
	tags, err := metric.NewTags([]metric.Tag{{Key: "instance", Value: instance}})
	if err != nil {
		t.Fatal(err)
	}
	s := &hold.History{Tags: tags}
	for _, p := range periods {
		for n := p[0]; n <= p[1]; n += 10 {
			s.Add(second(n), 1, outage)
		}
	}
	return s
}

// change is what an evaluation would do to an alert.
type change struct {
	before  rule.State
	isFound bool
}

var (
	starts    = change{rule.Inactive, true}
	advances  = change{rule.Pending, true}
	lapses    = change{rule.Pending, false}
	continues = change{rule.Firing, true}
	resolves  = change{rule.Firing, false}
)

// decide returns the verdict on an alert of the instance a, which has fired at second -10 if it fires.
func decide(c change, in rule.Input, e hold.Evidence) (verdict string, streak time.Time) {
	a := rule.Alert{Labels: map[string]string{"instance": "a"}}
	found := rule.Alerts{}
	if c.isFound {
		found["a"] = a
	}
	a.State = c.before
	if a.State == rule.Firing {
		a.FiredAt = second(-10)
	}
	held, streak := hold.Decide([]rule.Input{in}, rule.Alerts{"a": a}, found, e)
	switch {
	case len(held.Alerts) > 0:
		return "held", streak
	case len(held.Deferred) > 0:
		return "deferred", streak
	}
	return "free", streak
}

func TestPushedSeriesHoldAlerts(t *testing.T) {
	w := hold.Window{Outage: outage, Range: time.Minute, Start: outage.From, End: second(30)}
	f := func(name, want string, c change, in rule.Input, all ...*hold.History) {
		t.Helper()
		e := hold.Evidence{At: w.End, Outage: outage, IsEarly: !w.IsFinal}
		e.Pushed.Add(w, all)
		if got, _ := decide(c, in, e); got != want {
			t.Errorf("%s: the alert is %s, want it %s", name, got, want)
		}
		if len(all) == 1 && c == starts && !in.Monotonic && e.Pushed.IsAwaited() != (want == "held") {
			t.Errorf("%s: IsAwaited=%v", name, e.Pushed.IsAwaited())
		}
	}
	before := [2]int{-300, -100}
	away, back := series(t, "a", before), series(t, "a", [2]int{-300, 30})
	resumed := series(t, "a", before, [2]int{20, 30})
	rare := series(t, "a", [2]int{-200, -200})
	scraped, returnsLater := series(t, "a", before), series(t, "a", before)
	scraped.IsScraped = true
	returnsLater.Continues = true
	plain, instant, ranged := rule.Input{}, rule.Input{Monotonic: true}, rule.Input{Monotonic: true, Range: time.Minute}

	f("no pushed series", "free", starts, plain)
	f("away", "held", starts, plain, away)
	f("away, resolving", "held", resolves, ranged, away)
	f("away, firing", "free", continues, plain, away)
	f("a whole backlog", "free", resolves, plain, back)
	f("a part of a backlog", "held", starts, plain, series(t, "a", [2]int{-300, -50}))
	f("another host is away", "free", starts, plain, back, series(t, "b", before))
	f("a term of a total is away", "held", starts, plain, series(t, "c", [2]int{-300, 30}), series(t, "b", before))
	f("ended before", "free", starts, plain, series(t, "a", [2]int{-300, -200}))
	f("scraped", "free", starts, plain, scraped)
	unlabelled := series(t, "b", before)
	unlabelled.Tags = metric.Tags{}
	f("scraped, and also pushed without an instance", "free", starts, plain, scraped, unlabelled)
	f("no backlog", "free", starts, plain, resumed)
	f("no backlog, resolving", "held", resolves, plain, resumed)
	f("a rare event", "held", starts, plain, rare)
	f("a rare event of a host that is back", "free", starts, plain, rare, back)
	f("monotonic", "free", starts, ranged, away)
	f("monotonic, but the value may be old", "held", starts, instant, away)
	f("pending", "deferred", advances, ranged, away)
	f("pending, not found", "deferred", lapses, plain, away)
	f("pending absence", "held", advances, rule.Input{DetectsAbsence: true}, away)

	w.IsFinal = true
	f("dead", "free", starts, plain, away)
	f("a rare event after the wait", "free", starts, plain, rare)
	rare.Continues = true
	f("a rare event was lost", "held", starts, plain, rare)
	f("samples were lost", "held", starts, plain, returnsLater)
	f("samples were lost, monotonic", "free", starts, instant, returnsLater)
	w.Lag = time.Minute
	f("another group has recorded the loss", "held", starts, plain, resumed)
}

func TestScrapeGapsHoldAlerts(t *testing.T) {
	f := func(instance string, offset time.Duration, streak time.Time, want string, wantStreak time.Time) {
		t.Helper()
		gaps := map[target.Identity]time.Time{{Job: "j", Instance: instance}: second(0)}
		got, next := decide(advances, rule.Input{Offset: offset}, hold.Evidence{
			At: second(30), Streak: streak, QueryOffset: offset,
			Scraped: []hold.Sources{hold.NewSources([]string{"j"}, []string{"a", "b"}, gaps)},
		})
		if got != want || !next.Equal(wantStreak) {
			t.Errorf("the alert is %s since %v, want %s since %v", got, next, want, wantStreak)
		}
	}
	f("a", 0, time.Time{}, "held", second(30))
	f("b", 0, second(-60), "free", time.Time{})
	f("a", 0, second(-300), "held", second(-300))
	f("a", 0, second(-301), "free", second(-301))
	f("a", time.Minute, second(-181), "free", second(-181))
}

func TestLateAlertsLastUntilTheyAreRouted(t *testing.T) {
	f := func(name, want string, e hold.Evidence) {
		t.Helper()
		if got, _ := decide(resolves, rule.Input{}, e); got != want {
			t.Errorf("%s: the alert is %s, want it %s", name, got, want)
		}
	}
	late := hold.Delay{}.Extend(outage.From, second(120))
	f("in the catch-up", "held", hold.Evidence{At: second(30), Outage: outage, Delay: late})
	f("a minute after it", "held", hold.Evidence{At: second(180), Outage: outage, Delay: late})
	f("later", "free", hold.Evidence{At: second(181), Outage: outage, Delay: late})
	f("ended in the outage", "free", hold.Evidence{At: second(-5), Outage: outage, Delay: late})
	f("fired before it", "free", hold.Evidence{At: second(30), Outage: hold.Outage{From: second(-10)}, Delay: late})
	delayed := func(d hold.Delay, last, now int) hold.Evidence {
		return hold.Evidence{At: second(30), Outage: outage, Delay: d.Extend(second(last), second(now))}
	}
	f("fired after the delay", "free", delayed(hold.Delay{}, -100, -11))
	f("fired between two delays", "free", delayed(hold.Delay{From: second(-100), Until: second(-90)}, 0, 20))
	f("delayed again before it was routed", "held", delayed(hold.Delay{From: second(-100), Until: second(0)}, 10, 20))
	f("fired before the part that counts", "free", delayed(late.Since(second(0)), 10, 20))
	f("fired in that part", "held", delayed(late.Since(second(-20)), 10, 20))
	brief := hold.Delay{From: second(0), Until: second(5)}
	f("the part is no longer than the delay", "free", delayed(brief.Since(outage.From), 10, 20))
	e := hold.Evidence{At: second(30), Outage: outage, Delay: late}
	if got, _ := decide(resolves, rule.Input{InAbsent: true}, e); got != "free" {
		t.Errorf("an absence that has ended is %s", got)
	}
}

func TestAlertsOfASharedGapAreNotKept(t *testing.T) {
	f := func(name, want string, in rule.Input, all ...*hold.History) {
		t.Helper()
		e := hold.Evidence{
			At: second(60), Elapsed: 30 * time.Second, Outage: outage,
			Delay: hold.Delay{}.Extend(outage.From, second(120)),
		}
		e.Pushed.Add(hold.Window{Outage: outage, Start: outage.From, End: e.At, IsFinal: true}, all)
		if got, _ := decide(resolves, in, e); got != want {
			t.Errorf("%s: the alert is %s, want it %s", name, got, want)
		}
	}
	before, after := [2]int{-300, -100}, [2]int{20, 60}
	ended, successor := series(t, "x", before), series(t, "y", after)
	ranged := rule.Input{Range: time.Minute}
	f("replaced", "free", ranged, ended, successor)
	restarted := series(t, "x", before)
	restarted.Add(second(60), 0, outage)
	f("restarted", "free", ranged, restarted)
	f("a sender without a buffer", "held", ranged, series(t, "x", before, after))
	f("replaced during the outage", "held", ranged, ended, series(t, "y", [2]int{-60, 60}))
	f("a new series without a predecessor", "held", ranged, successor)
	f("a peak that the successor has confirmed", "held", rule.Input{Exceeds: true}, ended, successor)
	f("dead", "held", ranged, ended)
	f("dead, while another host has returned", "held", ranged, series(t, "a", before), successor)
	f("one host has stayed on", "held", ranged, ended, successor, series(t, "z", [2]int{-300, 60}))
	f("it has outlasted the gap", "held", rule.Input{}, ended, successor)
}

func TestOutagesInARowCountAsOne(t *testing.T) {
	o := outage
	for n := 60; n <= 300; n += 60 {
		if o = o.Extend(second(n), second(n+30)); !o.From.Equal(outage.From) || !o.Affects(second(n+150)) {
			t.Errorf("after %d seconds the outage is %v", n, o)
		}
	}
	if o = o.Extend(second(360), second(390)); !o.From.Equal(second(360)) || o.Affects(second(511)) {
		t.Errorf("after five minutes the outage is %v, want a new one", o)
	}
}

func TestEarliestGapOfAllInputsCounts(t *testing.T) {
	e := hold.Evidence{At: second(30), Streak: second(-310)}
	for _, began := range []int{0, -20, 0} {
		gaps := map[target.Identity]time.Time{{Job: "j", Instance: "a"}: second(began)}
		e.Scraped = append(e.Scraped, hold.NewSources([]string{"j"}, []string{"a"}, gaps))
	}
	if held, _ := hold.Decide(make([]rule.Input, 3), nil, rule.Alerts{"a": {}}, e); len(held.Alerts) != 1 {
		t.Error("a gap that began within five minutes of the first one holds nothing")
	}
}
