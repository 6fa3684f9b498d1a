package rules_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// world is the storage of a cluster, linearizable, and its nodes.
type world struct {
	inbound.Queries // nil: evaluators call only Samples and Scan
	sync.Mutex
	random  *rand.Rand // of requests; nil: they take no time
	draws   *rand.Rand // of what happens to the nodes
	series  map[string]metric.Series
	samples map[string]map[metric.Timestamp]float64 // by series
	failing float64                                 // the fraction of requests that fail, before or after taking effect
	nodes   []*node
	early   map[time.Time]bool // FiredAt of the alerts in early notifications
}

// node is one evaluator's view of the world.
type node struct {
	*world
	inbound.Recorder
	began   time.Time
	leads   bool
	moved   chan struct{}
	offset  time.Duration // of its clock
	alerted map[time.Time]bool
}

var errUnavailable = fault.New(fault.Unavailable, "away", "the node is unreachable")

// request simulates the latency and the failures of a request.
func (w *world) request(do func()) error {
	w.Lock()
	if w.random == nil {
		defer w.Unlock()
		do()
		return nil
	}
	took, before, after := time.Duration(w.random.Int64N(int64(30*time.Millisecond))), w.random.Float64() < w.failing/2,
		w.random.Float64() < w.failing/2
	w.Unlock()
	time.Sleep(took)
	if before {
		return errUnavailable
	}
	w.Lock()
	do()
	w.Unlock()
	time.Sleep(took)
	if after {
		return errUnavailable
	}
	return nil
}

// Record implements inbound.Recorder. Each sample is stored by itself, so that a write may be stored in part.
func (n *node) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	for _, o := range req.Observations {
		if err := n.request(func() { n.put(o) }); err != nil {
			return inbound.RecordReply{}, err
		}
	}
	return inbound.RecordReply{}, nil
}

func (w *world) put(o metric.Observation) {
	key := o.Series().Key()
	if w.samples[key] == nil {
		w.series[key], w.samples[key] = o.Series(), map[metric.Timestamp]float64{}
	}
	s := o.At(0)
	w.samples[key][s.Timestamp()] = s.Value()
}

// Samples implements inbound.Queries.
func (n *node) Samples(
	_ context.Context, req inbound.SamplesRequest,
) (result rawdata.Result, release func(), err error) {
	err = n.request(func() {
		for _, selector := range req.Query.Selectors() {
			result = append(result, n.find(selector))
		}
	})
	return result, func() {}, err
}

// Scan implements inbound.Queries.
func (w *world) Scan(req inbound.ScanRequest) inbound.Cursor {
	w.Lock()
	defer w.Unlock()
	return new(samplestore.Pages(w.find(req.Selector)))
}

func (w *world) find(selector rawdata.Selector) (found []rawdata.Series) {
	for key, series := range w.series {
		if series.Name() != selector.Metric || !selector.Matchers.Match(series.Tags()) {
			continue
		}
		var times []int64
		var values []float64
		for _, at := range slices.Sorted(maps.Keys(w.samples[key])) {
			if at >= selector.Range.From() && at <= selector.Range.To() {
				times, values = append(times, int64(at)), append(values, w.samples[key][at])
			}
		}
		if len(times) > 0 {
			found = append(found,
				rawdata.Series{Series: series, Columns: []rawdata.Column{rawdata.NewColumn(times, values)}})
		}
	}
	return found
}

// Delete implements outbound.ShardDeleter.
func (n *node) Delete(_ context.Context, req outbound.Deletion) (outbound.Deleted, error) {
	return outbound.Deleted{}, n.request(func() {
		for key, series := range n.series {
			if series.Name() == req.Metric {
				maps.DeleteFunc(n.samples[key], func(at metric.Timestamp, _ float64) bool {
					return at >= req.Range.From() && at <= req.Range.To()
				})
			}
		}
	})
}

// Offer implements outbound.Ownership.
func (n *node) Offer(ownership.Kind, []uint64) {}

// Changed implements outbound.Ownership.
func (n *node) Changed() <-chan struct{} {
	n.Lock()
	defer n.Unlock()
	if n.moved == nil {
		n.moved = make(chan struct{})
	}
	return n.moved
}

// Leader implements rules.Leaders: every shard has one.
func (n *node) Leader(shard.ID) cluster.NodeID {
	id, _ := cluster.NewNodeID("leader")
	return id
}

// Unassigned implements outbound.Ownership.
func (n *node) Unassigned(ownership.Kind) bool { return false }

// Owns implements outbound.Ownership.
func (n *node) Owns(ownership.Task) bool {
	n.Lock()
	defer n.Unlock()
	return n.leads
}

// Now implements outbound.Clock.
func (n *node) Now() time.Time {
	n.Lock()
	defer n.Unlock()
	return time.Now().Add(n.offset)
}

// IsSynchronized implements outbound.ClusterClock.
func (n *node) IsSynchronized() bool { return true }

// observer fails the test on any failure, or ignores failures if t is nil.
type observer struct {
	outbound.RuleObserver
	t *testing.T
}

func (observer) Evaluated(rule.GroupStatus) {}

func (observer) RuleGroupWaits(rule.Key, rule.Wait) {}

func (o observer) TaskFailed(action string, err error) {
	if o.t != nil {
		o.t.Error(action, err)
	}
}

// Monotonic implements outbound.Clock.
func (n *node) Monotonic() time.Duration { return time.Since(n.began) }

// After implements outbound.Timer.
func (n *node) After(d time.Duration) <-chan time.Time { return time.After(d) }

// Notify implements outbound.Notifier.
func (n *node) Notify(_ rule.Group, at time.Time, alerts []rule.Alert) {
	n.Lock()
	defer n.Unlock()
	_, stored := n.journal()[metric.Timestamp(at.UnixMicro())]
	for _, a := range alerts {
		n.alerted[a.FiredAt] = true
		if !stored && a.FiredAt.Equal(at) {
			n.early[at] = true
		}
	}
}

// journal returns the samples of the only group's journal.
func (w *world) journal() map[metric.Timestamp]float64 {
	for key, series := range w.series {
		if series.Name().String() == rule.JournalName {
			return w.samples[key]
		}
	}
	return nil
}

// The rules: steps counts evaluations, twice reads it, and the alert is active in every other period.
const (
	interval = time.Second
	period   = 20 * time.Second
	pending  = 3 * time.Second
)

// Reads implements outbound.RuleEngine.
func (n *node) Reads(r *rule.Rule) ([]string, bool) { return []string{"steps"}, r.Record != "" }

// Inputs implements outbound.RuleEngine.
func (engine) Inputs(*rule.Rule) []rule.Input { return nil }

// Record implements outbound.RuleEngine.
func (e engine) Record(
	_ context.Context, _ *rule.Group, r *rule.Rule, at time.Time,
) (samples []rule.Sample, err error) {
	name, _ := metric.New(r.Record)
	steps, _ := metric.New("steps")
	series, _ := metric.NewSeries(name, metric.Tags{})
	err = e.request(func() {
		newest, value := metric.TimestampMin, 0.
		for t, v := range e.samples[steps.String()] {
			if t <= metric.Timestamp(at.UnixMicro()) && t > newest {
				newest, value = t, v
			}
		}
		value++
		if r.Record == "twice" {
			value = 2 * (value - 1)
		}
		samples = []rule.Sample{{Series: series, Values: []float64{value}}}
	})
	return samples, err
}

// Alert implements outbound.RuleEngine.
func (e engine) Alert(_ context.Context, _ *rule.Group, r *rule.Rule, at time.Time) (alerts rule.Alerts, err error) {
	alerts = rule.Alerts{}
	if at.Unix()/int64(period.Seconds())%2 == 1 {
		labels := map[string]string{"alertname": r.Alert}
		alerts[rule.LabelsKey(labels)] = rule.Alert{Labels: labels}
	}
	return alerts, e.request(func() {})
}

// engine implements outbound.RuleEngine.
type engine struct{ *node }

// TestNoEvaluationIsMissedOrRepeated randomizes leaders, failing requests and clocks. Two nodes may lead for a while.
func TestNoEvaluationIsMissedOrRepeated(t *testing.T) {
	seed := testseed.Get(t)
	rounds := 20
	if testing.Short() {
		rounds = 5
	}
	for round := range rounds {
		seed := seed + uint64(round)
		synctest.Test(t, func(t *testing.T) {
			w := &world{
				random: rand.New(rand.NewPCG(seed, 0)), draws: rand.New(rand.NewPCG(seed, 1)),
				series: map[string]metric.Series{}, samples: map[string]map[metric.Timestamp]float64{},
				early: map[time.Time]bool{},
			}
			if err := w.run(t); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
		})
	}
}

func (w *world) run(t *testing.T) error {
	t.Helper()
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	registry := rules.NewRegistry()
	registry.Set("files", []rule.Group{{File: "f", Name: "g", Interval: interval, Rules: []rule.Rule{
		{Record: "steps"}, {Record: "twice"}, {Alert: "Odd", For: pending},
	}}})
	for range 3 {
		n := &node{world: w, began: time.Now(), alerted: map[time.Time]bool{}}
		w.nodes = append(w.nodes, n)
		e := rules.New(rules.Config{
			Node: "n", Registry: registry, Engine: engine{n}, Shards: shards, Ownership: n, Recorder: n,
			Deleter: n, Leaders: n, Queries: n,
			Notifier: n, Clock: n, Timer: n,
			Observer: observer{},
		})
		wg.Go(func() { _ = e.Run(ctx) })
	}
	w.lead(0)
	time.Sleep(6 * time.Minute) // longer than clocks step back: a new group starts immediately
	for range 60 {
		w.disturb()
		time.Sleep(time.Duration(w.draws.Int64N(int64(4 * time.Second))))
	}
	w.Lock()
	w.failing = 0
	for _, n := range w.nodes {
		n.offset = 0
	}
	w.Unlock()
	w.lead(0)
	time.Sleep(10 * time.Minute)
	stop()
	wg.Wait()
	return w.check()
}

// lead makes these nodes the leaders.
func (w *world) lead(nodes ...int) {
	w.Lock()
	defer w.Unlock()
	for i, n := range w.nodes {
		n.leads = slices.Contains(nodes, i)
		if n.moved != nil {
			close(n.moved)
			n.moved = nil
		}
	}
}

func (w *world) disturb() {
	next := w.draws.IntN(3)
	switch w.draws.IntN(5) {
	case 0:
		w.lead()
	case 1:
		w.lead(next, (next+1)%3)
	case 2: // all clocks jump, as the cluster's time is one
		w.lead(next)
		time.Sleep(2 * time.Second) // the others have noticed that they no longer lead
		jump := []time.Duration{0, 5 * time.Minute, -5 * time.Minute}[w.draws.IntN(3)]
		w.Lock()
		for _, n := range w.nodes {
			n.offset = jump
		}
		w.Unlock()
	default:
		w.lead(next)
	}
	w.Lock()
	defer w.Unlock()
	w.failing = []float64{0, 0.1, 0.4}[w.draws.IntN(3)]
	n := w.nodes[w.draws.IntN(3)]
	n.offset += time.Duration(w.draws.Int64N(int64(time.Second))) - n.offset%time.Second
}

// check compares the stored samples with those of an undisturbed single node.
func (w *world) check() error {
	journal := w.journal()
	times := slices.Sorted(maps.Keys(journal))
	for i, at := range times {
		if want := times[0] + metric.Timestamp(i)*metric.Timestamp(interval.Microseconds()); at != want {
			return fmt.Errorf("evaluation %d is as of %v, want %v", i, at, want)
		}
		if steps, twice := w.samples["steps"][at], w.samples["twice"][at]; steps != float64(i+1) || twice != 2*steps {
			return fmt.Errorf("at %v steps is %v and twice %v after %d evaluations", at, steps, twice, i+1)
		}
	}
	if last := times[len(times)-1].Time(); time.Since(last) > 2*interval {
		return fmt.Errorf("the last of %d evaluations is as of %v, now it is %v", len(times), last, time.Now())
	}
	for _, n := range w.nodes {
		for at := range n.alerted {
			if w.early[at] && at.Unix()/int64(period.Seconds())%2 == 1 {
				continue
			}
			if since := at.Add(-pending).Unix(); since%int64(period.Seconds()) != 0 ||
				since/int64(period.Seconds())%2 != 1 {
				return fmt.Errorf("an alert fired at %v", at)
			}
		}
	}
	return nil
}
