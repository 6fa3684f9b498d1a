package promql

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

// waitingHosts is the size of the fleet in TestWaitingLosesNoPage.
const waitingHosts = 6

// TestWaitingLosesNoPage has a host that dies as an outage begins, and a peak on all others while they wait for it.
func TestWaitingLosesNoPage(t *testing.T) {
	t.Parallel()
	f := func(name string, length time.Duration, disrupt func(s *site, until time.Time)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkWaiting(t, length, disrupt) })
		})
	}
	for _, after := range []time.Duration{20 * time.Second, 100 * time.Second, 125 * time.Second} {
		f(fmt.Sprint("takeover after ", after), 110*time.Second, func(s *site, until time.Time) {
			s.elect("")
			s.runUntil(until)
			s.elect("b")
			s.runUntil(until.Add(after))
			s.elect("c")
		})
	}
	for id := range shards {
		for _, length := range []time.Duration{20 * time.Second, 200 * time.Second} {
			f(fmt.Sprintf("shard %d for %v", id, length), length, func(s *site, until time.Time) {
				s.set(func() { s.mu.lost = []shard.ID{s.shards.All()[id]} })
				s.runUntil(until)
				s.set(func() { s.mu.lost = nil })
			})
		}
	}
	f("full disk", 260*time.Second, func(s *site, until time.Time) {
		s.set(func() { s.mu.isFull = true })
		s.runUntil(until)
		s.set(func() { s.mu.isFull = false })
	})
}

func checkWaiting(t *testing.T, length time.Duration, disrupt func(s *site, until time.Time)) {
	t.Helper()
	g := rule.Group{File: "f", Name: "g", Interval: 30 * time.Second, Rules: []rule.Rule{
		{Alert: "Silent", Expression: `present_over_time(heat[5m]) unless present_over_time(heat[45s])`},
		{Alert: "Failed", Expression: `sum(count_over_time(failures[30s])) > 0`},
		{Alert: "Average", Expression: `avg(heat) > 50`},
		{Alert: "Hot", Expression: `heat{host="first"} > 50`},
		{Alert: "Few", Expression: fmt.Sprint(`(hosts or vector(0)) < `, waitingHosts-1)},
	}}
	other := rule.Group{File: "f", Name: "other", Interval: g.Interval, Rules: []rule.Rule{
		{Record: "hosts", Expression: `count(present_over_time(heat{host!="dies"}[30s]))`},
	}}
	s := newSite(t, other)
	start := time.Now()
	from := g.Slot(start.Add(4 * time.Minute)).Add(2 * time.Second)
	until := from.Add(length)
	end := until.Add(4 * time.Minute)
	fleet := senders.New(1, start, waitingHosts, senders.Telegraf)
	fleet.Outages = []senders.Outage{{From: from, Until: until}}
	fleet.Hosts[0].Name, fleet.Hosts[0].Leaves = "dies", from
	fleet.Hosts[1].Name, fleet.Hosts[1].Backoff = "first", 0
	fleet.Hosts[2].Backoff = 90 * time.Second
	s.queue = fleet.Samples(end)
	s.valuesOf = func(sample senders.Sample) map[string]float64 {
		if sample.Host == fleet.Hosts[2] && sample.At.After(until) && sample.At.Sub(until) <= 10*time.Second {
			return map[string]float64{"heat": 100, "failures": 1}
		}
		if sample.At.After(until) && sample.At.Sub(until) <= 40*time.Second {
			return map[string]float64{"heat": 100}
		}
		return map[string]float64{"heat": 0}
	}
	s.elect("a")
	for _, name := range []string{"a", "b", "c"} {
		s.start(name)
	}
	s.runUntil(start.Add(2 * time.Minute))
	s.registry.Set("files", []rule.Group{g, other})
	s.runUntil(from)
	disrupt(s, until)
	s.runUntil(end)

	caughtUp := until.Add(grace + 5*time.Second)
	if resolved := s.mu.resolved["Average"]; resolved.Before(caughtUp.Add(30 * time.Second)) {
		t.Errorf("the peak was resolved at %v, too soon for a router, or never", resolved)
	}
	clear(s.mu.resolved)
	s.wantPages(map[string]time.Time{
		"Silent dies": caughtUp, "Average": caughtUp, "Failed": caughtUp, "Hot first": until.Add(50 * time.Second),
	}, until)
	for at := other.Next(from); at.Before(end); at = other.Next(at) {
		if got := s.valueAt("sum(hosts)", at); got != float64(waitingHosts-1) {
			t.Errorf("%v hosts are recorded %v after the outage, want %d", got, at.Sub(until), waitingHosts-1)
		}
	}
}

// TestScrapedAlertsDoNotWait compares a group that waits for a dead host with one that has no rule on pushed series.
func TestScrapedAlertsDoNotWait(t *testing.T) {
	t.Parallel()
	run := func(more ...rule.Rule) (firings map[string][]period) {
		synctest.Test(t, func(t *testing.T) {
			g := rule.Group{File: "f", Name: "g", Interval: 15 * time.Second, Rules: append([]rule.Rule{
				{Record: "job:age", Expression: `max(age or age{job="none"})`},
				{Alert: "WasPending", Expression: `age > -160`, For: 100 * time.Second},
				{Alert: "Resolves", Expression: `age < 50`},
				{Alert: "Brief", Expression: `age > 40 < 70`},
				{Alert: "Recorded", Expression: `job:age > 40`, For: 30 * time.Second},
				{Alert: "EndsAfterTheWait", Expression: `age > 100 < 130`},
			}, more...)}
			s := newSite(t, g)
			d := disruption{length: 110 * time.Second, times: 1, reboots: true}
			fleet := senders.Fleet{Outages: d.outages(g.Slot(time.Now().Add(3 * time.Minute)).Add(3 * time.Second))}
			until := fleet.Outages[0].Until
			scrapes := senders.Kind{Interval: g.Interval, Flush: g.Interval, Drops: true}
			fleet.Hosts = []*senders.Host{
				{Name: scrapedHost, Kind: scrapes, Joins: g.Next(time.Now()).Add(time.Second)},
				{Name: "dies", Kind: senders.Telegraf, Joins: time.Now(), Leaves: fleet.Outages[0].From},
			}
			s.queue = fleet.Samples(until.Add(4 * time.Minute))
			s.valuesOf = func(sample senders.Sample) map[string]float64 {
				if sample.Host.Name != scrapedHost {
					return map[string]float64{"heat": 0}
				}
				return map[string]float64{"age": sample.At.Sub(until).Seconds(), metric.ScrapeLogName: 15}
			}
			tr := &trace{incident: &incident{until: until}, firings: map[string][]period{}}
			s.onNotify = tr.notify
			d.run(s, fleet.Outages, until.Add(100*time.Second))
			status := s.newest.Local()[0]
			if waits := status.LastEvaluation.Before(until); waits != (len(more) > 0) || status.Missing > 0 ||
				status.Rules[1].State != rule.Firing {
				t.Errorf("the status is %+v", status)
			}
			s.runUntil(until.Add(4 * time.Minute))
			firings = tr.firings
		})
		return firings
	}
	got, want := run(rule.Rule{Alert: "Hot", Expression: `heat > 50`}), run()
	if len(want) != 5 || !reflect.DeepEqual(got, want) {
		t.Errorf("the alerts fire during\n%v, want five, during\n%v", got, want)
	}
}

// TestTakeoverProlongsNoAlert has an alert that fires on time soon after an outage, and ends after a failover. If it
// ended late, it would page as soon as an alert that inhibits it has ended.
func TestTakeoverProlongsNoAlert(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := rule.Group{File: "f", Name: "g", Interval: 10 * time.Second, Rules: []rule.Rule{
			{Alert: "Brief", Expression: `max(age) > 40 < 90`},
		}}
		s := newSite(t, g)
		from := g.Slot(time.Now().Add(3 * time.Minute)).Add(2 * time.Second)
		until := from.Add(20 * time.Second)
		fleet := senders.Fleet{
			Outages: []senders.Outage{{From: from, Until: until}},
			Hosts:   []*senders.Host{{Name: "only", Kind: senders.Telegraf, Joins: time.Now()}},
		}
		s.queue = fleet.Samples(until.Add(4 * time.Minute))
		s.valuesOf = func(sample senders.Sample) map[string]float64 {
			return map[string]float64{"age": sample.At.Sub(until).Seconds()}
		}
		s.elect("a")
		s.start("a")
		s.start("b")
		s.runUntil(from)
		s.elect("")
		s.runUntil(until)
		s.elect("a")
		s.runUntil(until.Add(85 * time.Second))
		s.elect("b")
		s.runUntil(until.Add(4 * time.Minute))
		if got := s.mu.resolved["Brief"].Sub(until); got < 90*time.Second || got > 2*time.Minute {
			t.Errorf("the alert ended %v after the outage, want 90 s and the time that a sample takes", got)
		}
	})
}

// TestNewGroupIsNoOutage has an owner that loads a new group just after another node has begun to evaluate it.
func TestNewGroupIsNoOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := rule.Group{File: "f", Name: "g", Interval: 10 * time.Second, Rules: []rule.Rule{
			{Alert: "Hot", Expression: `heat > 50`},
		}}
		s := newSite(t)
		saved := g.Slot(time.Now().Add(3 * time.Minute)).Add(time.Second)
		fleet := senders.Fleet{Hosts: []*senders.Host{
			{Name: "dies", Kind: senders.Telegraf, Joins: time.Now(), Leaves: saved.Add(-20 * time.Second)},
		}}
		s.queue = fleet.Samples(saved)
		s.valuesOf = func(senders.Sample) map[string]float64 { return map[string]float64{"heat": 0} }
		s.elect("a")
		s.start("a")
		first := s.registry
		s.registry = rules.NewRegistry()
		s.start("b")
		s.runUntil(saved)
		first.Set("files", []rule.Group{g})
		s.runUntil(saved.Add(time.Second))
		s.elect("b")
		s.registry.Set("files", []rule.Group{g})
		s.runUntil(saved.Add(time.Minute))
		if age := time.Since(s.newest.Local()[0].LastEvaluation); age > g.Interval {
			t.Errorf("the last evaluation is %v old", age)
		}
	})
}
