package promql

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/teststorage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// prometheusEngine is configured as a Prometheus server is by default.
var prometheusEngine = promql.NewEngine(promql.EngineOpts{
	MaxSamples: 50_000_000, Timeout: 2 * time.Minute, EnableAtModifier: true, EnableNegativeOffset: true,
	NoStepSubqueryIntervalFn: func(int64) int64 { return time.Minute.Milliseconds() },
	Parser:                   parser.NewParser(parser.Options{}),
})

// queryPrometheus evaluates a query with Prometheus' engine over its own storage.
func queryPrometheus(ctx context.Context, in storage.Queryable, q adapter.Query) response {
	var query promql.Query
	var err error
	options := promql.NewPrometheusQueryOpts(false, q.Lookback, nil)
	if q.Step == 0 {
		query, err = prometheusEngine.NewInstantQuery(ctx, in, options, q.Text, q.Start)
	} else {
		query, err = prometheusEngine.NewRangeQuery(ctx, in, options, q.Text, q.Start, q.End, q.Step)
	}
	if err != nil {
		return response{err: err}
	}
	defer query.Close()
	result := query.Exec(ctx)
	warnings, infos := result.Warnings.AsStrings(q.Text, 0, 0)
	return response{
		points: pointsOf(&adapter.Result{Value: result.Value}), remarks: slices.Concat(warnings, infos),
		err: result.Err,
	}
}

// failsAtAStep reports whether Prometheus fails with this error at one of the steps of a range query.
func failsAtAStep(ctx context.Context, in storage.Queryable, q adapter.Query, err error) bool {
	for step := q; q.Step > 0 && !step.Start.After(q.End); step.Start = step.Start.Add(q.Step) {
		step.End = step.Start
		if sameError(err, queryPrometheus(ctx, in, step).err) {
			return true
		}
	}
	return false
}

// randomFill writes the random samples of a seed.
func randomFill(t *testing.T, seed uint64, to storage.AppenderV2) {
	t.Helper()
	random{Rand: rand.New(rand.NewPCG(seed, 3))}.fill(t, to)
}

// limited is a store whose queries have little memory. It counts the reads that stream their samples.
type limited struct {
	*store
	bytesMax int64

	mu             sync.Mutex
	held           int64
	batches, pages int
}

func (l *limited) Reserve(context.Context) (aggregate.MemoryBudget, func(), error) {
	scope := outbound.NewMemoryScope(l)
	return scope, scope.Release, nil
}

func (l *limited) Take(bytes int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held+bytes > l.bytesMax {
		return fault.New(fault.Unprocessable, "question_too_large", "the query is too large")
	}
	l.held += bytes
	return nil
}

func (l *limited) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	if len(req.Query.Selectors()[0].Keys) > 0 {
		l.batches++
	}
	return l.store.Samples(ctx, req)
}

func (l *limited) Scan(req inbound.ScanRequest) inbound.Cursor {
	l.pages++
	return l.store.Scan(req)
}

var hasSubquery = regexp.MustCompile(`:\w*]`)

// TestRandomQueriesAgreeWithPrometheus compares every way of evaluating a query with Prometheus' engine over its TSDB.
func TestRandomQueriesAgreeWithPrometheus(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	prometheus := teststorage.New(t)
	randomFill(t, seed, prometheus.AppenderV2(t.Context()))
	engines := map[string]*adapter.Engine{}
	var small []*limited
	for name, s := range map[string]*store{
		"memory": open(t, memory.New(memory.Options{}), func() error { return nil }),
		"cache":  openStore(t),
		"chunks": openCaching(t, 128<<10), // too small for the decoded samples of a metric
		"files":  openCaching(t, -1),
	} {
		t.Cleanup(func() { _ = s.Close() })
		randomFill(t, seed, s.AppenderV2(t.Context()))
		engines[name] = adapter.New(s, adapter.Options{})
		for _, disable := range []bool{false, true} {
			l := &limited{store: s, bytesMax: 150 << 10}
			// A query of all series takes many slices, for which a busy machine needs more than the default time.
			options := adapter.Options{DisablePushdown: disable, MemoryBytesMax: l.bytesMax, Timeout: 2 * time.Minute}
			engines[fmt.Sprintf("%s, little memory, pushdown %t", name, !disable)], small = adapter.New(l, options),
				append(small, l)
		}
	}
	r := random{Rand: rand.New(rand.NewPCG(seed, 4)), anyOrder: true}
	queries, points, rejected := testseed.Cases(t, comparedQueries), 0, 0
	for range queries {
		q := r.query()
		want := queryPrometheus(t.Context(), prometheus, q)
		for name, e := range engines {
			got := execQuery(t.Context(), e, q)
			if got.err != nil && fault.From(got.err).Code() == "question_too_large" {
				rejected++
				continue
			}
			if got.err == nil && want.err != nil && strings.Contains(name, "little") &&
				hasSubquery.MatchString(q.Text) {
				continue // The failing step of the subquery may lie between two slices, where no step needs it.
			}
			if want.err != nil && strings.Contains(name, "little") && !sameError(got.err, want.err) &&
				failsAtAStep(t.Context(), prometheus, q, got.err) {
				continue // Of two faults, Prometheus reports the first operator's, and slices report the earliest one.
			}
			failed := t.Failed()
			points += compare(t, q, got, want)
			if t.Failed() != failed {
				t.Logf("the first difference is of: %s", name)
			}
		}
	}
	t.Logf("%d queries in %d ways: %d points compared, %d too large", queries, len(engines), points, rejected)
	if points < 100*queries || rejected > queries {
		t.Error("too little was compared")
	}
	for _, l := range small {
		if l.held != 0 || l.batches == 0 || l.pages == 0 {
			t.Errorf("%d bytes still held, %d batches and %d pages, want 0 and some of the others",
				l.held, l.batches, l.pages)
		}
	}
}

// busy is a store of whose memory other queries hold all but some bytes.
type busy struct{ *limited }

func (b busy) Reserve(context.Context) (aggregate.MemoryBudget, func(), error) {
	scope := outbound.NewMemoryScope(b)
	return scope, scope.Release, nil
}

func (b busy) Take(bytes int64) error {
	if b.limited.Take(bytes) != nil {
		return fault.New(fault.Exhausted, "question_memory", "try again")
	}
	return nil
}

// TestLargeRangesAreSliced has small results of which the engine's intermediate results exceed the memory many times.
func TestLargeRangesAreSliced(t *testing.T) {
	t.Parallel()
	s, prometheus := openStore(t), teststorage.New(t)
	t.Cleanup(func() { _ = s.Close() })
	seed := testseed.Get(t)
	randomFill(t, seed, s.AppenderV2(t.Context()))
	randomFill(t, seed, prometheus.AppenderV2(t.Context()))
	const memory = 400 << 10
	small := &limited{store: s, bytesMax: memory}
	for _, e := range []*adapter.Engine{
		adapter.New(small, adapter.Options{MemoryBytesMax: memory}),
		adapter.New(busy{small}, adapter.Options{MemoryBytesMax: 4 * memory}),
	} {
		for _, text := range []string{
			"count(level > 0)", "count(level @ 7200 > 0)", "max_over_time(count(odd < 1)[10m:5s])",
		} {
			q := adapter.Query{
				Text: text, Start: time.UnixMilli(0), End: time.UnixMilli(4 * hour), Step: 4 * time.Second,
			}
			if compare(t, q, execQuery(t.Context(), e, q), queryPrometheus(t.Context(), prometheus, q)) == 0 {
				t.Errorf("%s is empty", text)
			}
		}
	}
	all := adapter.Query{Text: "level", Start: time.UnixMilli(0), End: time.UnixMilli(4 * hour), Step: 2 * time.Second}
	got := execQuery(t.Context(), adapter.New(small, adapter.Options{MemoryBytesMax: memory}), all)
	if got.err == nil || fault.From(got.err).Code() != "question_too_large" || small.held != 0 {
		t.Errorf("a result that exceeds the memory: %v, and %d bytes held, want the limit of the query and none",
			got.err, small.held)
	}
}
