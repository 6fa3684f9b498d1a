package rules_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// site is a world with two nodes and one group. Its rules are alerts, which are active between two times.
type site struct {
	*world
	t          *testing.T
	registry   *rules.Registry
	group      rule.Group
	evaluators []*rules.Evaluator
	took       atomic.Int64 // nanoseconds of an evaluation

	mu struct {
		sync.Mutex
		labels       []map[string]string // of the alerts
		begins, ends time.Time
		inputs       []rule.Input
		// fail returns the error of a request: an inbound.RecordRequest, an inbound.SamplesRequest, or the time of a
		// rule's evaluation.
		fail     func(request any) error
		notified []notified
	}
}

// notified is one call of the notifier.
type notified struct {
	at     time.Time // of the evaluation
	when   time.Time
	alerts []rule.Alert
}

// inSite runs do in a site whose first node has led for a minute, and whose alerts started half a minute ago.
func inSite(t *testing.T, interval time.Duration, do func(s *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			random: rand.New(rand.NewPCG(1, 0)), series: map[string]metric.Series{},
			samples: map[string]map[metric.Timestamp]float64{},
		}
		shards, err := shard.NewMap(1, 1)
		if err != nil {
			t.Fatal(err)
		}
		s := &site{world: w, t: t, registry: rules.NewRegistry(), group: rule.Group{
			File: "f", Name: "g", Interval: interval, Rules: []rule.Rule{{Alert: "A"}},
		}}
		s.mu.labels = []map[string]string{{"alertname": "A"}}
		s.mu.begins = time.Now().Add(30 * time.Second)
		s.registry.Set("files", []rule.Group{s.group})
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop()
		for _, name := range []string{"n0", "n1"} {
			n := &node{world: w, began: time.Now()}
			w.nodes = append(w.nodes, n)
			e := rules.New(rules.Config{
				Node: name, Registry: s.registry, Engine: switched{s}, Shards: shards, Ownership: n,
				Recorder: guarded{n, s}, Deleter: n, Leaders: n, Queries: guarded{n, s},
				Notifier: s, Clock: n, Timer: n, Observer: observer{},
			})
			s.evaluators = append(s.evaluators, e)
			wg.Go(func() { _ = e.Run(ctx) })
		}
		w.lead(0)
		time.Sleep(time.Minute)
		do(s)
	})
}

// set changes what the site does.
func (s *site) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *site) reject(request any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.fail == nil {
		return nil
	}
	return s.mu.fail(request)
}

// since returns what notifiers got from a time on.
func (s *site) since(when time.Time) (list []notified) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.mu.notified {
		if !one.when.Before(when) {
			list = append(list, one)
		}
	}
	return list
}

// Notify implements outbound.Notifier.
func (s *site) Notify(_ rule.Group, at time.Time, alerts []rule.Alert) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.notified = append(s.mu.notified, notified{at, time.Now(), alerts})
}

// guarded is the storage as one node of a site sees it.
type guarded struct {
	*node
	site *site
}

// Record implements inbound.Recorder.
func (g guarded) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	if err := g.site.reject(req); err != nil {
		return inbound.RecordReply{}, err
	}
	return g.node.Record(ctx, req)
}

// Samples implements inbound.Queries.
func (g guarded) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	if err := g.site.reject(req); err != nil {
		return nil, nil, err
	}
	return g.node.Samples(ctx, req)
}

// switched is the engine of a site.
type switched struct{ *site }

// Reads implements outbound.RuleEngine.
func (s switched) Reads(*rule.Rule) ([]string, bool) { return nil, true }

// Inputs implements outbound.RuleEngine.
func (s switched) Inputs(*rule.Rule) (inputs []rule.Input) {
	s.set(func() { inputs = s.mu.inputs })
	return inputs
}

// Record implements outbound.RuleEngine.
func (s switched) Record(context.Context, *rule.Group, *rule.Rule, time.Time) ([]rule.Sample, error) {
	return nil, fault.New(fault.Unprocessable, "record", "there are only alerts")
}

// Alert implements outbound.RuleEngine.
func (s switched) Alert(_ context.Context, _ *rule.Group, _ *rule.Rule, at time.Time) (rule.Alerts, error) {
	time.Sleep(time.Duration(s.took.Load()))
	if err := s.reject(at); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	found := rule.Alerts{}
	if at.Before(s.mu.begins) || !s.mu.ends.IsZero() && !at.Before(s.mu.ends) {
		return found, nil
	}
	for _, labels := range s.mu.labels {
		found[rule.LabelsKey(labels)] = rule.Alert{Labels: labels, Annotations: map[string]string{"summary": "text"}}
	}
	return found, nil
}
