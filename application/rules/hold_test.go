package rules_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const scrapeInterval = 15 * time.Second

// span is a part of a scenario, from its start. It excludes to.
type span struct{ from, to time.Duration }

func (s span) has(at time.Duration) bool { return at >= s.from && at < s.to }

// scenario has one alerting rule over the targets a and b. Its condition and the gaps of target a are given.
type scenario struct {
	engine
	start time.Time

	input    rule.Input
	recorded bool   // the rule reads input through a recording rule
	pushed   bool   // its series are not those of the targets
	instance string // the label of its alert
	wait     time.Duration
	finds    []span
	outage   span                        // nothing is scraped or evaluated
	missed   func(at time.Duration) bool // further scrapes of a
	lost     span                        // scrapes of a are not stored
	orphaned span                        // no node that is up has target a
	listing  error
}

// assignments says when the targets of a scenario have no node.
type assignments struct {
	*node
	of *scenario
}

func (a assignments) Unassigned(kind ownership.Kind) bool {
	return kind == ownership.Target && a.of.orphaned.has(time.Since(a.of.start))
}

func (s *scenario) Alert(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (rule.Alerts, error) {
	if !slices.ContainsFunc(s.finds, func(in span) bool { return in.has(at.Sub(s.start)) }) {
		return rule.Alerts{}, nil
	}
	labels := map[string]string{"alertname": "A"}
	if s.instance != "" {
		labels["instance"] = s.instance
	}
	return rule.Alerts{rule.LabelsKey(labels): {Labels: labels}}, nil
}

func (s *scenario) Inputs(r *rule.Rule) []rule.Input {
	if s.recorded && r.Record == "" {
		name, _ := metric.New("recorded")
		return []rule.Input{{Metric: name}}
	}
	return []rule.Input{s.input}
}

// catalog lists the targets that the inputs of a scenario select.
type catalog struct {
	*node
	of *scenario
}

func (c catalog) ListSeries(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	from, _ := req.Listing.Times()
	lostSince := metric.Timestamp(c.of.start.Add(c.of.lost.from).UnixMicro())
	switch {
	case from == metric.TimestampMin:
		return inbound.Listed{}, errors.New("the listing reads the whole archive")
	case c.of.pushed || !req.Listing.Metric().IsZero():
		return inbound.Listed{}, nil
	case req.Listing.Key() == target.JobTag:
		return inbound.Listed{Items: []string{"j"}}, c.of.listing
	case c.of.lost.has(time.Since(c.of.start)) && !req.Listing.MatchesSince(lostSince):
		return inbound.Listed{Items: []string{"b"}}, nil
	default:
		return inbound.Listed{Items: []string{"a", "b"}}, nil
	}
}

// scrape writes the log entries of one time.
func (s *scenario) scrape(t *testing.T, at time.Duration) {
	t.Helper()
	for _, instance := range []string{"a", "b"} {
		value := scrapeInterval.Seconds()
		if instance == "a" && (s.orphaned.has(at) || s.missed != nil && s.missed(at)) {
			continue
		}
		if instance == "a" && s.lost.has(at) {
			value = -value
		}
		series, err := target.Identity{Job: "j", Instance: instance}.LogSeries()
		if err != nil {
			t.Fatal(err)
		}
		entry, err := metric.NewObservationAt(series, metric.Timestamp(s.start.Add(at).UnixMicro()), value)
		if err != nil {
			t.Fatal(err)
		}
		s.put(entry)
	}
}

// run returns when the alert fires and resolves in 40 minutes. Evaluations catch up before the first scrape after the
// outage.
func (s *scenario) run(t *testing.T) string {
	t.Helper()
	g := rule.Group{File: "f", Name: "g", Interval: scrapeInterval, Rules: []rule.Rule{{Alert: "A", For: s.wait}}}
	s.start = time.Now()
	w := &world{series: map[string]metric.Series{}, samples: map[string]map[metric.Timestamp]float64{}}
	s.engine = engine{&node{world: w, began: s.start}}
	registry := rules.NewRegistry()
	registry.Set("files", []rule.Group{{Interval: time.Minute, Rules: []rule.Rule{{Record: "recorded"}}}})
	var changes []string
	e := rules.New(rules.Config{
		Registry: registry, Engine: s, Recorder: s.node, Deleter: s.node,
		Queries: catalog{s.node, s}, Clock: s.node, Timer: s.node,
		Ownership: assignments{s.node, s}, Leaders: s.node, Observer: observer{},
	})
	var state *rules.State
	firing := false
	for now, due := time.Duration(0), time.Duration(0); now < 40*time.Minute; now += scrapeInterval {
		time.Sleep(time.Until(s.start.Add(now)))
		if s.outage.has(now) {
			continue
		}
		for ; due <= now; due += g.Interval {
			after, statuses, err := e.Evaluate(t.Context(), g, state, s.start.Add(due))
			if err != nil || statuses[0].Error != "" {
				t.Fatalf("at %v: %v, %v", due, err, statuses)
			}
			state = after
			if fires := statuses[0].State == rule.Firing; fires != firing {
				changes, firing = append(changes, due.String()), fires
			}
		}
		s.scrape(t, now)
	}
	return strings.Join(changes, " ")
}

func TestScrapeGapsCauseNoFalseAlerts(t *testing.T) {
	const m, end = time.Minute, time.Hour
	f := func(name string, s *scenario, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			if got := s.run(t); got != want {
				t.Errorf("%s: the alert fires and resolves at %q, want %q", name, got, want)
			}
		})
	}
	outage := span{5 * m, 20 * m}
	rate := rule.Input{Range: m, SpansGaps: true}
	rateOfDay := rule.Input{Range: 24 * time.Hour, SpansGaps: true}
	f("no gap", &scenario{finds: []span{{m, 10 * m}}, wait: m}, "2m0s 10m0s")
	f("does not resolve", &scenario{
		outage: outage, input: rate,
		finds: []span{{m, 5*m + 30*time.Second}, {20*m + 45*time.Second, end}},
	}, "1m0s")
	f("does not start", &scenario{outage: outage, finds: []span{{7 * m, 20 * m}}}, "")
	f("does not advance", &scenario{outage: outage, finds: []span{{4 * m, end}}, wait: 3 * m}, "22m15s")
	f("resolves afterwards", &scenario{outage: outage, finds: []span{{m, 10 * m}}}, "1m0s 20m15s")
	f("starts afterwards", &scenario{outage: outage, input: rateOfDay, finds: []span{{10 * m, end}}}, "20m15s")
	f("a long range waits five minutes", &scenario{
		outage: outage, input: rule.Input{Range: time.Hour},
		finds: []span{{10 * m, end}},
	}, "25m0s")
	f("through a recording rule", &scenario{outage: outage, recorded: true, finds: []span{{7 * m, 21 * m}}}, "")
	f("with an offset", &scenario{
		outage: span{5 * m, 8 * m}, input: rule.Input{Offset: 10 * m},
		finds: []span{{16 * m, 18 * m}},
	}, "")
	f("pushed samples catch up", &scenario{outage: outage, pushed: true, finds: []span{{7 * m, 15 * m}}, wait: m},
		"8m0s 15m0s")
	f("scrapes are not stored", &scenario{
		lost: span{5 * m, 35 * m}, instance: "a",
		finds: []span{{m, 10 * m}, {35 * m, end}},
	}, "1m0s")
	f("another target", &scenario{lost: span{5 * m, 35 * m}, instance: "b", finds: []span{{m, 10 * m}}}, "1m0s 10m0s")

	removed := func(at time.Duration) bool { return at > 5*m }
	f("removed in the outage", &scenario{outage: outage, missed: removed, finds: []span{{10 * m, end}}}, "22m45s")
	f("no node has the target", &scenario{orphaned: span{5 * m, 35 * m}, finds: []span{{m, 10 * m}}}, "1m0s 35m15s")
	f("removed while no node has it", &scenario{orphaned: outage, missed: removed, finds: []span{{m, 10 * m}}},
		"1m0s 22m30s")
	erratic := func(at time.Duration) bool { return at%(3*scrapeInterval) != 0 }
	f("gaps without end", &scenario{missed: erratic, input: rule.Input{Range: 2 * m}, finds: []span{{5 * m, end}}},
		"12m30s")
	tooMany := fault.New(fault.Unprocessable, "too_many", "too many")
	f("gaps cannot be looked up", &scenario{outage: outage, listing: tooMany, finds: []span{{7 * m, end}}}, "7m0s")
}
