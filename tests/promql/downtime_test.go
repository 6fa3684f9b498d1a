package promql

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/senders"
)

// TestOwnDowntimeIsNotRecorded has a healthy target and a client, while the cluster is down for twenty minutes.
func TestOwnDowntimeIsNotRecorded(t *testing.T) {
	t.Parallel()
	const none = -1
	cases := []struct {
		record, expression string
		during             float64 // ten minutes into the outage
	}{
		{"available", `max(max_over_time(up[1m])) or vector(0)`, none},
		{"instant", `sum(up) or vector(0)`, none},
		{"gone", `absent(up)`, none},
		{"copied", `available or vector(0)`, none},
		{"rare", `sum(rate(up{code="500"}[5m])) or vector(0)`, 0},
		{"vanished", `absent(up{job="gone"})`, 1},
		{"hourly", `avg(avg_over_time(up[1h])) or vector(0)`, 1},
		{"pushed", `sum(count_over_time(heat[1m])) or vector(0)`, 0},
		{"mixed", `sum(up) or sum(heat) or vector(0)`, 0},
		{"unknown", `sum(unknown) or vector(0)`, 0},
		{"constant", `vector(7)`, 7},
		{"step", `sum(changes(up[30s])) or vector(0)`, 0},
		{"total", `(total or vector(0)) + step`, 0},
	}
	for _, d := range []disruption{{reboots: true}, {handover: true}} {
		synctest.Test(t, func(t *testing.T) {
			g := rule.Group{File: "f", Name: "g", Interval: 30 * time.Second}
			for _, c := range cases {
				g.Rules = append(g.Rules, rule.Rule{Record: c.record, Expression: c.expression})
			}
			s := newSite(t, g)
			d.length = 20 * time.Minute
			d.times = 1
			fleet := senders.Fleet{Outages: d.outages(time.Now().Add(3 * time.Minute))}
			from, until := fleet.Outages[0].From, fleet.Outages[0].Until
			unbuffered := senders.Kind{Interval: 15 * time.Second, Flush: 15 * time.Second, Drops: true}
			fleet.Hosts = []*senders.Host{
				{Name: scrapedHost, Kind: unbuffered, Joins: time.Now()},
				{Name: "client", Kind: unbuffered, Joins: time.Now()},
			}
			end := until.Add(4 * time.Minute)
			s.queue = fleet.Samples(end)
			s.valuesOf = func(sample senders.Sample) map[string]float64 {
				if sample.Host.Name != scrapedHost {
					return map[string]float64{"heat": 1}
				}
				return map[string]float64{"up": 1, metric.ScrapeLogName: 15}
			}
			s.runUntil(time.Now().Add(time.Minute))
			d.run(s, fleet.Outages, end)
			for _, c := range cases {
				if got := s.valueAt(c.record, from.Add(10*time.Minute)); got != c.during {
					t.Errorf("%+v: %s is %v in the outage, want %v", d, c.expression, got, c.during)
				}
			}
			for at := g.Next(from.Add(-time.Minute)); at.Before(end); at = at.Add(g.Interval) {
				got := s.valueAt("available", at)
				if isBack := at.Sub(until) > time.Minute; got == 0 || (isBack && got != 1) {
					t.Errorf("%+v: the availability is %v, %v after the outage began", d, got, at.Sub(from))
				}
			}
		})
	}
}
