package promql

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/rulefile"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/tests/support/docpage"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// grace is the time that the manual gives clients after an outage.
const grace = 2 * time.Minute

// disruption is what happens to the cluster of a fleet.
type disruption struct {
	name     string
	length   time.Duration
	times    int  // 30 seconds apart
	reboots  bool // a single node; otherwise two nodes have no leader
	handover bool // the group moves once more, while clients return
}

func (d disruption) rejectsWrites() bool { return d.length > 2*time.Second }

func TestFleetThroughOutages(t *testing.T) {
	t.Parallel()
	for _, d := range []disruption{
		{name: "reboot", length: 110 * time.Second, times: 1, reboots: true},
		{name: "reboot between two evaluations", length: 50 * time.Second, times: 1, reboots: true},
		{name: "long reboot", length: 20 * time.Minute, times: 1, reboots: true},
		{name: "two reboots", length: 3 * time.Minute, times: 2, reboots: true},
		{name: "lost quorum", length: 6 * time.Minute, times: 1, handover: true},
		{name: "lost quorum between two evaluations", length: 50 * time.Second, times: 1},
		{name: "failover", length: 2 * time.Second, times: 1},
	} {
		for _, interval := range []time.Duration{10 * time.Second, time.Minute} {
			t.Run(fmt.Sprint(d.name, ", ", interval), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { d.check(t, interval) })
			})
		}
	}
}

// silentHostRule returns the rule of the manual.
func silentHostRule(t *testing.T) rule.Rule {
	t.Helper()
	_, text, _ := strings.Cut(docpage.Open(t, "../../docs/api/protocols.md").Text, "```yaml\ngroups:")
	text, _, _ = strings.Cut(text, "```")
	groups, err := rulefile.Parse("manual", []byte("groups:"+text), rulefile.Defaults{Interval: time.Minute})
	if err != nil || len(groups) == 0 {
		t.Fatal("the manual has no rule for silent hosts: ", err)
	}
	return groups[0].Rules[0]
}

// outages returns the times without a leader.
func (d disruption) outages(from time.Time) (all []senders.Outage) {
	for range d.times {
		all = append(all, senders.Outage{From: from, Until: from.Add(d.length)})
		from = from.Add(d.length + 30*time.Second)
	}
	return all
}

// run starts the cluster, and takes it through the outages.
func (d disruption) run(s *site, outages []senders.Outage, end time.Time) {
	s.elect("a")
	stop := s.start("a")
	if !d.reboots {
		s.start("b")
	}
	for _, o := range outages {
		s.runUntil(o.From)
		if d.reboots {
			stop()
			s.runUntil(o.Until)
			stop = s.start("a")
			continue
		}
		s.elect("")
		s.runUntil(o.Until)
		s.elect("b")
		if d.handover {
			s.runUntil(o.Until.Add(15 * time.Second))
			s.elect("a")
		}
	}
	s.runUntil(end)
}

func (d disruption) check(t *testing.T, interval time.Duration) {
	t.Helper()
	g := rule.Group{File: "f", Name: "g", Interval: interval, Rules: []rule.Rule{
		silentHostRule(t),
		{Alert: "Late", Expression: `time() - timestamp(heat{host!="dies"}) > 75`},
		{Alert: "Gone", Expression: `absent_over_time({__name__=~"heat",host="minute-0"}[75s])`},
		{Alert: "Running", Expression: `rate(system_uptime{host!="dies"}[150s]) > 0`},
		{Alert: "Few", Expression: `count(present_over_time(heat[75s])) < 19`},
		{Alert: "FewRecorded", Expression: `hosts < 19`},
		{Alert: "Hot", Expression: `avg by (host) (heat) > 90`},
		{Alert: "Lasting", Expression: `heat == 50`, For: 3 * time.Minute},
		{Alert: "Peak", Expression: `max(max_over_time(heat[75s])) > 100`},
	}}
	s := newSite(t, g, rule.Group{File: "f", Name: "other", Interval: time.Minute, Rules: []rule.Rule{
		{Record: "hosts", Expression: `count(present_over_time(heat[75s]))`},
	}})
	s.queryTime = 30 * time.Millisecond
	start := time.Now()
	outages := d.outages(g.Slot(start.Add(8 * time.Minute)).Add(5 * time.Second))
	from, until := outages[0].From, outages[d.times-1].Until
	end := until.Add(5 * time.Minute)

	fleetSeed := testseed.Get(t)
	fleet := senders.New(fleetSeed, start, 4, senders.Kinds...)
	dies, heats, cools := fleet.Hosts[0], fleet.Hosts[1], fleet.Hosts[2]
	dies.Name, dies.Leaves = "dies", from
	heats.Name, heats.Backoff = "heats", 0
	if d.rejectsWrites() {
		fleet.Outages = outages
	} else {
		dies.Leaves = from.Add(-time.Minute) // so that its page is due within the grace
	}
	s.queue = fleet.Samples(end)
	s.valuesOf = func(sample senders.Sample) map[string]float64 {
		heat := 0.
		switch at := sample.At; {
		case sample.Host == heats && at.After(until) && at.Sub(until) <= 10*time.Second:
			heat = 200
		case sample.Host == heats && at.After(until):
			heat = 99
		case sample.Host == cools && at.Before(from) && from.Sub(at) < time.Minute:
			heat = 50
		}
		return map[string]float64{"heat": heat, "system_uptime": sample.At.Sub(start).Seconds()}
	}
	s.runUntil(start.Add(4 * time.Minute))
	d.run(s, outages, end)

	atOnce := until.Add(heats.Kind.Interval + heats.Kind.Flush + interval + time.Second)
	due := map[string]time.Time{
		"Hot heats": atOnce, "Peak": atOnce, "HostSilent dies": until.Add(grace + interval + 2*time.Second),
	}
	if !d.rejectsWrites() {
		due["HostSilent dies"] = dies.Leaves.Add(2*time.Minute + interval)
	}
	for _, host := range fleet.Hosts[1:] {
		due["Running "+host.Name] = from
	}
	delete(s.mu.resolved, "Peak")
	s.wantPages(due, until)
}

// wantPages expects that exactly these alerts have paged, once and in time, and that none has resolved.
func (s *site) wantPages(due map[string]time.Time, until time.Time) {
	s.t.Helper()
	var wrong []string
	for name, pages := range s.mu.pages {
		if due[name].IsZero() || len(pages) > 1 {
			wrong = append(wrong, name)
		} else if pages[0].After(until) {
			s.t.Logf("%s paged %v after the outage", name, pages[0].Sub(until).Round(time.Second))
		}
	}
	var resolved []string
	for name, by := range due {
		if pages := s.mu.pages[name]; len(pages) == 0 || pages[0].After(by) {
			s.t.Errorf("%s paged at %v, want it by %v", name, pages, by)
		}
		if !s.mu.resolved[name].IsZero() {
			resolved = append(resolved, name)
		}
	}
	if len(wrong)+len(resolved) > 0 {
		s.t.Errorf("%d false pages and %d false resolutions: %q, %q", len(wrong), len(resolved), wrong, resolved)
	}
}

// TestOutagesEndWaiting has a host that dies as the first outage begins. Another one gets hot before, and stays so.
func TestOutagesEndWaiting(t *testing.T) {
	t.Parallel()
	f := func(d disruption, silentAfter, hotAfter time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, rule.Group{File: "f", Name: "g", Interval: 10 * time.Second, Rules: []rule.Rule{
				silentHostRule(
					t,
				),
				{Alert: "Hot", Expression: `system_uptime{host="telegraf-1"} > 0`, For: 6 * time.Minute},
			}})
			fleet := senders.New(1, time.Now(), 2, senders.Telegraf)
			from := time.Now().Add(3 * time.Minute)
			end := from.Add(20 * time.Minute)
			fleet.Outages = d.outages(from)
			fleet.Hosts[0].Leaves = from
			fleet.Hosts[1].Backoff = 0
			s.queue = fleet.Samples(end)
			s.valuesOf = func(senders.Sample) map[string]float64 { return map[string]float64{"system_uptime": 1} }
			d.run(s, fleet.Outages, end)
			s.wantPages(map[string]time.Time{
				"HostSilent telegraf-0": from.Add(silentAfter), "Hot telegraf-1": from.Add(hotAfter),
			}, fleet.Outages[0].Until)
		})
	}
	f(disruption{length: time.Minute, times: 12, reboots: true}, 9*time.Minute, 5*time.Minute)
	f(disruption{length: 10 * time.Minute, times: 1, reboots: true}, 12*time.Minute+11*time.Second, 621*time.Second)
}

// TestOutageOfUnusualSenders has a slow job, a sender that is always late, and a host with a rare event.
func TestOutageOfUnusualSenders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const interval = 10 * time.Second
		s := newSite(t, rule.Group{File: "f", Name: "g", Interval: interval, Rules: []rule.Rule{
			{Alert: "Slow", Expression: `last_over_time(job[620s])`},
			{Alert: "NoJob", Expression: `absent_over_time(job[620s])`},
			{Alert: "Latency", Expression: `avg by (host) (avg_over_time(app[20s]) or avg_over_time(rare[20s])) > 1`},
		}}, rule.Group{File: "f", Name: "late", Interval: interval, QueryOffset: 2 * time.Minute, Rules: []rule.Rule{
			{Alert: "Cloud", Expression: `last_over_time(cloud[30s])`},
		}})
		start := time.Now()
		d := disruption{length: 50 * time.Second, times: 1, reboots: true}
		fleet := senders.Fleet{Outages: d.outages(start.Add(20*time.Minute - interval))}
		from, until := fleet.Outages[0].From, fleet.Outages[0].Until
		slow := senders.Kind{Interval: 10 * time.Minute, Flush: interval}
		late := senders.Kind{Interval: interval, Flush: interval, Latency: 110 * time.Second}
		fleet.Hosts = []*senders.Host{
			{Name: "job", Kind: slow, Joins: start, Backoff: 30 * time.Second},
			{Name: "cloud", Kind: late, Joins: start, Backoff: 30 * time.Second},
			{Name: "app", Kind: senders.Telegraf, Joins: start},
		}
		end := until.Add(3 * time.Minute)
		s.queue = fleet.Samples(end)
		s.valuesOf = func(sample senders.Sample) map[string]float64 {
			values := map[string]float64{sample.Host.Name: 1}
			if sample.At.After(until) && sample.At.Sub(until) < time.Minute {
				values[sample.Host.Name] = 9
			}
			if sample.Host.Name == "app" && from.Sub(sample.At) == 3*time.Minute {
				values["rare"] = 1
			}
			return values
		}
		s.runUntil(start.Add(15 * time.Minute))
		d.run(s, fleet.Outages, end)
		delete(s.mu.resolved, "Latency app")
		s.wantPages(
			map[string]time.Time{"Slow job": from, "Cloud cloud": from, "Latency app": until.Add(3 * interval)}, until)
	})
}
