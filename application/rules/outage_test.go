package rules_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// scraped is an engine whose only rule reads samples of a target, which are missing between two times.
type scraped struct {
	engine
	from, to time.Time
	ends     time.Time // when the condition of the alert ends
}

func (s scraped) missing(at time.Time) bool { return at.After(s.from) && at.Before(s.to) }

// Alert implements outbound.RuleEngine.
func (s scraped) Alert(_ context.Context, _ *rule.Group, r *rule.Rule, at time.Time) (rule.Alerts, error) {
	labels := map[string]string{"alertname": r.Alert}
	if s.missing(at) || !at.Before(s.ends) {
		return rule.Alerts{}, nil
	}
	return rule.Alerts{rule.LabelsKey(labels): {Labels: labels, Annotations: map[string]string{"summary": "text"}}}, nil
}

// HasNoInput implements outbound.RuleEngine.
func (s scraped) HasNoInput(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (bool, error) {
	return s.missing(at), nil
}

// TestOutageResolvesNoAlert catches up after an outage in which no target was scraped. Scrapes resume some time later.
// Either one node does all evaluations, or the group moves after each.
func TestOutageResolvesNoAlert(t *testing.T) {
	const outage, scrapes = 20 * time.Minute, 50 * time.Second
	one := func(name string, missing, ends, fires time.Duration, others bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			w := &world{series: map[string]metric.Series{}, samples: map[string]map[metric.Timestamp]float64{}}
			shards, err := shard.NewMap(1, 1)
			if err != nil {
				t.Fatal(err)
			}
			g := rule.Group{File: "f", Name: "g", Interval: 10 * time.Second, Rules: []rule.Rule{{Alert: "Down"}}}
			begin := g.Next(time.Now())
			time.Sleep(time.Until(begin))
			n := &node{world: w, began: begin}
			e := rules.New(rules.Config{
				Node: "n", Registry: rules.NewRegistry(), Engine: scraped{
					engine{n}, begin.Add(5 * time.Minute), begin.Add(missing), begin.Add(ends),
				},
				Shards: shards, Ownership: n, Recorder: n,
				Deleter: n, Leaders: n, Queries: n, Notifier: n, Clock: n, Timer: n,
			})
			var state *rules.State
			var last rule.Alert
			for at := begin; at.Before(begin.Add(time.Hour)); at = at.Add(g.Interval) {
				if at.Equal(begin.Add(g.Interval)) {
					time.Sleep(outage) // no node evaluates
				} else if wait := time.Until(at); wait > 0 {
					time.Sleep(wait)
				}
				after, found, err := e.Evaluate(t.Context(), g, state, at)
				if err != nil {
					t.Fatal(err)
				}
				state = after
				if len(found[0].Alerts) > 0 {
					last = found[0].Alerts[0]
				}
				if others {
					if state, err = e.Resume(t.Context(), g, at); err != nil {
						t.Fatal(err)
					}
				}
			}
			if !last.FiredAt.Equal(begin) || fires == 0 != last.ResolvedAt.IsZero() ||
				fires > 0 && !last.ResolvedAt.Equal(begin.Add(fires)) {
				t.Errorf("%s, other nodes %v: fired after %v, resolved after %v, want 0s and %v",
					name, others, last.FiredAt.Sub(begin), last.ResolvedAt.Sub(begin), fires)
			}
			if last.Annotations["summary"] == "" {
				t.Errorf("%s, other nodes %v: the annotations are lost", name, others)
			}
		})
	}
	f := func(name string, missing, ends, fires time.Duration) {
		t.Helper()
		one(name, missing, ends, fires, false)
		one(name, missing, ends, fires, true)
	}
	f("goes on", outage+scrapes, 2*time.Hour, 0)
	f("ends before", outage+scrapes, 2*time.Minute, 2*time.Minute)
	f("ends while samples come late", 5*time.Minute, 10*time.Minute, 10*time.Minute)
	f("ends in the outage, unseen", outage+scrapes, 10*time.Minute, outage+2*time.Minute)
}

// events is an engine whose rule finds each event for one evaluation, and otherwise has no input.
type events struct {
	engine
	names map[int64]string // by Unix time
}

// Alert implements outbound.RuleEngine.
func (e events) Alert(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (rule.Alerts, error) {
	labels := map[string]string{"event": e.names[at.Unix()]}
	if labels["event"] == "" {
		return rule.Alerts{}, nil
	}
	return rule.Alerts{rule.LabelsKey(labels): {Labels: labels}}, nil
}

// HasNoInput implements outbound.RuleEngine.
func (e events) HasNoInput(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (bool, error) {
	return e.names[at.Unix()] == "", nil
}

func TestAlertThatBeginsAfterAnOutageIsNotHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := rule.Group{File: "f", Name: "g", Interval: 10 * time.Second, Rules: []rule.Rule{{Alert: "Event"}}}
		begin := g.Next(time.Now())
		w := &world{series: map[string]metric.Series{}, samples: map[string]map[metric.Timestamp]float64{}}
		n := &node{world: w, began: begin}
		e := rules.New(rules.Config{
			Registry: rules.NewRegistry(), Ownership: n, Recorder: n,
			Deleter: n, Leaders: n, Queries: n, Clock: n, Timer: n,
			Engine: events{engine{n}, map[int64]string{begin.Unix(): "before", begin.Unix() + 80: "after"}},
		})
		time.Sleep(time.Minute)
		var state *rules.State
		got := map[string]bool{}
		for at := begin; at.Sub(begin) <= 90*time.Second; at = at.Add(g.Interval) {
			time.Sleep(time.Until(at))
			after, found, err := e.Evaluate(t.Context(), g, state, at)
			if err != nil {
				t.Fatal(err)
			}
			state = after
			for _, a := range found[0].Alerts {
				got[a.Labels["event"]] = a.State == rule.Firing
			}
		}
		if len(got) != 2 || !got["before"] || got["after"] {
			t.Errorf("firing: %v, want only the alert from before the outage", got)
		}
	})
}
