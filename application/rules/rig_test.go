package rules_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var (
	anything     = gomock.Any()
	errDiskFull  = fault.New(fault.DiskFull, "disk_full", "the disk is full")
	errTooSlow   = fault.New(fault.Timeout, "timeout", "too slow")
	errPermanent = fault.New(fault.Unprocessable, "bad_query", "many-to-many matching")
)

// rig is an evaluator on mocks of its ports. Use it in a synctest bubble.
//
// Tests set expectations on the engine, the notifier and the observer. The recorder appends to writes, and queries
// return stored. Rules read the metric that is named like their expression.
type rig struct {
	states.Clock
	*rules.Evaluator
	t        *testing.T
	registry *rules.Registry
	engine   *outboundmock.MockRuleEngineMockRecorder
	recorder *inboundmock.MockRecorderMockRecorder
	notifier *outboundmock.MockNotifierMockRecorder
	observer *outboundmock.MockRuleObserverMockRecorder

	inputs  []rule.Input  // of every rule
	readErr error         // of every query
	moved   chan struct{} // a value wakes one runner, like Ownership.Changed
	offered [ownership.Kinds][]uint64

	start                    sync.Once
	notOwner, unsynchronized atomic.Bool
	leaderless               atomic.Bool
	mu                       sync.Mutex
	writes                   []inbound.RecordRequest
	stored                   []rawdata.Series // of one sample each
}

func inRig(t *testing.T, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctrl := gomock.NewController(t)
		engine, owners := outboundmock.NewMockRuleEngine(ctrl), outboundmock.NewMockOwnership(ctrl)
		notifier, observer := outboundmock.NewMockNotifier(ctrl), outboundmock.NewMockRuleObserver(ctrl)
		recorder, queries := inboundmock.NewMockRecorder(ctrl), inboundmock.NewMockQueries(ctrl)
		r := &rig{
			t: t, registry: rules.NewRegistry(), engine: engine.EXPECT(), recorder: recorder.EXPECT(),
			notifier: notifier.EXPECT(), observer: observer.EXPECT(), moved: make(chan struct{}),
		}
		r.Evaluator = rules.New(rules.Config{
			Node: "n", Registry: r.registry, Engine: engine, Shards: states.New(t, "n").Blueprint().Shards,
			Ownership: owners, Recorder: recorder, Deleter: outboundmock.NewMockShardDeleter(ctrl),
			Queries: queries, Notifier: notifier, Observer: observer,
			Clock: r, Timer: r, Leaders: r,
		})
		r.engine.Inputs(anything).DoAndReturn(func(*rule.Rule) []rule.Input { return r.inputs }).AnyTimes()
		r.engine.Reads(anything).
			DoAndReturn(func(of *rule.Rule) ([]string, bool) { return []string{of.Expression}, true }).AnyTimes()
		owners.EXPECT().Offer(anything, anything).Do(func(kind ownership.Kind, ids []uint64) { r.offered[kind] = ids }).
			AnyTimes()
		owners.EXPECT().Unassigned(anything).AnyTimes()
		owners.EXPECT().Changed().Return(r.moved).AnyTimes()
		owners.EXPECT().Owns(anything).DoAndReturn(func(ownership.Task) bool { return !r.notOwner.Load() }).AnyTimes()
		queries.EXPECT().Samples(anything, anything).DoAndReturn(r.read).AnyTimes()
		test(r)
	})
}

// IsSynchronized implements outbound.ClusterClock.
func (r *rig) IsSynchronized() bool { return !r.unsynchronized.Load() }

// Leader implements rules.Leaders.
func (r *rig) Leader(shard.ID) cluster.NodeID {
	if r.leaderless.Load() {
		return cluster.NodeID{}
	}
	return states.ID(r.t, "n")
}

func (r *rig) read(_ context.Context, req inbound.SamplesRequest) (result rawdata.Result, release func(), err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, selector := range req.Query.Selectors() {
		result = append(result, slices.DeleteFunc(slices.Clone(r.stored), func(s rawdata.Series) bool {
			at := metric.Timestamp(s.Columns[0].At(0))
			return s.Series.Name() != selector.Metric || at < selector.Range.From() || at > selector.Range.To()
		}))
	}
	return result, func() {}, r.readErr
}

// store makes queries return a sample.
func (r *rig) store(key string, at time.Time, value float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	column := rawdata.NewColumn([]int64{at.UnixMicro()}, []float64{value})
	r.stored = append(r.stored, rawdata.Series{Series: r.series(key), Columns: []rawdata.Column{column}})
}

// acceptWrites lets all writes succeed that no earlier expectation matches.
func (r *rig) acceptWrites() {
	record := func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.writes = append(r.writes, req)
		return inbound.RecordReply{}, nil
	}
	r.recorder.Record(anything, anything).DoAndReturn(record).AnyTimes()
}

// wantWrites compares the writes since its last call. A write is written as "series=value ...", with only the name
// for internal metrics.
func (r *rig) wantWrites(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	var got []string
	for _, req := range r.writes {
		var samples []string
		for _, o := range req.Observations {
			switch s := o.At(0); {
			case s.Series().Name().IsClusterState():
				samples = append(samples, s.Series().Name().String())
			case metric.IsStale(s.Value()):
				samples = append(samples, s.Series().Key()+"=stale")
			default:
				samples = append(samples, fmt.Sprint(s.Series().Key(), "=", s.Value()))
			}
		}
		got = append(got, strings.Join(samples, " "))
		if !req.Rule.Replaces() {
			r.t.Errorf("the write %q is not idempotent", samples)
		}
	}
	r.writes = nil
	if !slices.Equal(got, want) {
		r.t.Errorf("writes %q, want %q", got, want)
	}
}

func (r *rig) series(key string) metric.Series {
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

// samples returns a result of 1 for each series.
func (r *rig) samples(keys ...string) (samples []rule.Sample) {
	for _, key := range keys {
		samples = append(samples, rule.Sample{Series: r.series(key), Values: []float64{1}})
	}
	return samples
}

// evaluate evaluates a group now, and fails the test if that must be retried.
func (r *rig) evaluate(g rule.Group, before *rules.State) (*rules.State, []rule.Status) {
	r.t.Helper()
	after, status, err := r.Evaluate(r.t.Context(), g, before, time.Now())
	if err != nil {
		r.t.Fatal(err)
	}
	return after, status
}

// configure sets the only group, a second after one of its timestamps, which it returns.
func (r *rig) configure(g rule.Group) time.Time {
	slot := g.Next(time.Now())
	time.Sleep(time.Until(slot) + time.Second)
	r.registry.Set("files", []rule.Group{g})
	return slot
}

// runFor runs the evaluator for a while of virtual time, and waits until it is idle.
func (r *rig) runFor(d time.Duration) {
	r.start.Do(func() { go func() { _ = r.Run(r.t.Context()) }() })
	time.Sleep(d)
	synctest.Wait()
}

const journal = `__rules__{__file__="f",__group__="g"}`

func groupOf(list ...rule.Rule) rule.Group {
	return rule.Group{File: "f", Name: "g", Interval: time.Minute, Rules: list}
}

// active is the result of an alerting rule that selects one series.
func active(_ context.Context, _ *rule.Group, r *rule.Rule, _ time.Time) (rule.Alerts, error) {
	labels := map[string]string{"alertname": r.Alert}
	return rule.Alerts{rule.LabelsKey(labels): {Labels: labels}}, nil
}
