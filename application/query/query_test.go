package query_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a service that reads this node's replicas over mocks, of eight shards of which a metric uses
// two.
type rig struct {
	*query.Service
	local    *query.Local
	replicas *outboundmock.MockReplication
	store    *outboundmock.MockShardReader
	shards   []shard.ID // that cpu may use
	query    aggregate.Query
}

var (
	linearizable = consistency.Of(consistency.Linearizable)
	none         = consistency.Of(consistency.None)
)

// poolBytes is the memory for tables: InFlightMax small ones fit.
const poolBytes = 64 << 20

func newRig(t *testing.T) rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	placement, err := shard.NewMap(8, 2)
	if err != nil {
		t.Fatal(err)
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: cpu(t)})
	if err != nil {
		t.Fatal(err)
	}
	r := rig{
		replicas: hosting(ctrl, placement),
		store:    outboundmock.NewMockShardReader(ctrl),
		shards:   placement.OfMetric(cpu(t)),
		query:    q,
	}
	pool := query.NewResultMemory(poolBytes, nil)
	r.local = query.NewLocal(placement, r.replicas, r.store, pool)
	r.Service = query.New(placement, r.local, pool)
	return r
}

// hosting returns the replication of a node with a replica of every shard.
func hosting(ctrl *gomock.Controller, placement shard.Map) *outboundmock.MockReplication {
	replicas := outboundmock.NewMockReplication(ctrl)
	replicas.EXPECT().Shard(gomock.Any()).AnyTimes().DoAndReturn(func(id shard.ID) (outbound.ShardStatus, bool) {
		return outbound.ShardStatus{Shard: id}, slices.Contains(placement.All(), id)
	})
	return replicas
}

func cpu(t *testing.T) metric.Metric {
	t.Helper()
	name, err := metric.New("cpu")
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// tableOf returns storage's table for values without grouping.
func tableOf(values ...float64) aggregate.Table {
	var p aggregate.Partial
	for _, v := range values {
		p.Add(v)
	}
	return aggregate.Table{SeriesKnown: true, Groups: []aggregate.Group{{Cells: []aggregate.Cell{{Partial: p}}}}}
}

func (r rig) aggregate(ctx context.Context, need consistency.Requirement) (aggregate.Result, error) {
	return r.Aggregate(ctx, inbound.AggregateRequest{
		Request: aggregate.Request{Query: r.query, Aggregations: aggregate.DefaultAggregations()}, Requirement: need,
	})
}

// only returns the values of a result without groups and windows.
func only(t *testing.T, result aggregate.Result) []aggregate.Value {
	t.Helper()
	r := result.Read()
	if result.CellCount != 1 || !r.NextGroup() || !r.NextWindow() {
		t.Fatalf("the response has %d groups and windows, want one", result.CellCount)
	}
	return r.Values
}

// sameQuery matches q, whatever its memory budget.
func sameQuery(q aggregate.Query) gomock.Matcher {
	return gomock.Cond(func(got aggregate.Query) bool { return reflect.DeepEqual(got.WithMemoryBudget(nil), q) })
}

func wantFault(t *testing.T, err error, kind fault.Kind, code string) {
	t.Helper()
	if f := fault.From(err); f == nil || f.Kind() != kind || f.Code() != code {
		t.Errorf("err=%v, want kind %d and code %s", err, kind, code)
	}
}

func TestAggregateFencesThenReads(t *testing.T) {
	r := newRig(t)
	gomock.InOrder(
		r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil).Call,
		r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(tableOf(1, 2, 6), nil).Call,
	)
	result, err := r.aggregate(t.Context(), linearizable)
	if err != nil {
		t.Fatal(err)
	}
	want := []aggregate.Value{
		{Aggregation: aggregate.Avg, Number: 3},
		{Aggregation: aggregate.Min, Number: 1},
		{Aggregation: aggregate.Max, Number: 6},
		{Aggregation: aggregate.Count, Number: 3},
	}
	if diff := cmp.Diff(want, only(t, result)); diff != "" {
		t.Errorf("values (-want +got):\n%s", diff)
	}
}

func TestLevelNoneSkipsTheFence(t *testing.T) {
	r := newRig(t)
	r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(tableOf(1), nil)
	if _, err := r.aggregate(t.Context(), none); err != nil {
		t.Errorf("Aggregate: %v", err)
	}
	brief := reads.Latest{Metric: cpu(t), WithoutSlot: true}
	r.store.EXPECT().Latest(gomock.Any(), r.shards, brief).Return(metric.Sample{}, true, nil)
	if _, err := r.Latest(t.Context(), inbound.LatestRequest{Metric: cpu(t), Requirement: none}); err != nil {
		t.Errorf("Latest: %v", err)
	}
}

func TestFreshnessIsCheckedBeforeReading(t *testing.T) {
	r := newRig(t)
	need, err := consistency.FreshWithin(5 * time.Second)
	if err != nil {
		t.Fatal(err)
	}
	at := func(id shard.ID, age time.Duration, known bool) *gomock.Call {
		return r.replicas.EXPECT().Freshness(id).Return(age, known).Call
	}
	gomock.InOrder(
		at(r.shards[0], 5*time.Second, true), at(r.shards[1], 0, true), // no need to contact the leaders
		at(r.shards[0], 5*time.Second, true), at(r.shards[1], 0, true),
		r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(tableOf(1), nil).Call,
	)
	if _, err := r.aggregate(t.Context(), need); err != nil {
		t.Errorf("Aggregate: %v", err)
	}
	gomock.InOrder(
		at(r.shards[0], 6*time.Second, true), at(r.shards[1], 0, true),
		r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil).Call,
		at(r.shards[0], 0, true), at(r.shards[1], 0, true),
		r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(tableOf(1), nil).Call,
	)
	if _, err := r.aggregate(t.Context(), need); err != nil {
		t.Errorf("Aggregate after the leaders confirmed: %v", err)
	}
	r.replicas.EXPECT().Freshness(r.shards[0]).Return(5*time.Second+1, true).Times(2)
	r.replicas.EXPECT().Freshness(r.shards[1]).Return(0, false).Times(2)
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(outbound.ErrNotProposed)
	_, err = r.aggregate(t.Context(), need)
	wantFault(t, err, fault.Timeout, "stale")
	want := []fault.Detail{{Name: "shards", Value: []uint32{uint32(r.shards[0]), uint32(r.shards[1])}}}
	if diff := cmp.Diff(want, fault.From(err).Details()); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
}

func TestShardsThatAreNotHereAreForOtherNodes(t *testing.T) {
	r := newRig(t)
	read := consistency.Read{Shards: []shard.ID{r.shards[0], 8, 9}}
	_, err := outbound.Read(t.Context(), r.local, reads.InShards(read), reads.Latest{Metric: cpu(t)})
	wantFault(t, err, fault.Unavailable, "no_replica")
	want := []fault.Detail{{Name: "shards", Value: []uint32{8, 9}}}
	if diff := cmp.Diff(want, fault.From(err).Details()); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
}

func TestLatestReturnsTheSample(t *testing.T) {
	r := newRig(t)
	series, err := metric.ParseSeriesKey(`cpu{host="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	want, err := metric.NewSample(series, 5, 7)
	if err != nil {
		t.Fatal(err)
	}
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	gomock.InOrder(
		r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil).Call,
		r.store.EXPECT().
			Latest(gomock.Any(), r.shards, reads.Latest{Metric: cpu(t), Matchers: matchers, WithoutSlot: true}).
			Return(want, true, nil).
			Call,
	)
	got, err := r.Latest(t.Context(), inbound.LatestRequest{Metric: cpu(t), Matchers: matchers})
	if err != nil || got != want {
		t.Errorf("Latest=%v, %v, want %v", got, err, want)
	}
}

// TestSamplesAreReadFromAllShardsOfTheirMetrics also checks that a result keeps its memory until it is released.
func TestSamplesAreReadFromAllShardsOfTheirMetrics(t *testing.T) {
	r := newRig(t)
	mem, err := metric.New("mem")
	if err != nil {
		t.Fatal(err)
	}
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: cpu(t)}, rawdata.Selector{Metric: mem},
		rawdata.Selector{Metric: cpu(t)})
	if err != nil {
		t.Fatal(err)
	}
	want := rawdata.Result{nil, {{Columns: []rawdata.Column{rawdata.NewRegularColumn(0, 1, []float64{1})}}}, nil}
	read := func(_ context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
		if !slices.Equal(slices.Compact(slices.Sorted(slices.Values(shards))), slices.Sorted(slices.Values(shards))) ||
			len(shards) < len(r.shards) {
			t.Errorf("shards=%v, want those of both metrics, each once", shards)
		}
		return want, q.MemoryBudget().Take(poolBytes * 3 / 4)
	}
	r.store.EXPECT().ReadSamples(gomock.Any(), gomock.Any(), gomock.Any()).Times(3).DoAndReturn(read)
	request := inbound.SamplesRequest{Query: q, Requirement: none}
	result, release, err := r.Samples(t.Context(), request)
	if err != nil || len(result) != 3 || len(result[1]) != 1 {
		t.Fatalf("response=%v, %v, want %v", result, err, want)
	}
	_, _, err = r.Samples(t.Context(), request)
	wantFault(t, err, fault.Exhausted, "question_memory")
	release()
	if _, release, err = r.Samples(t.Context(), request); err != nil {
		t.Fatalf("after the release: %v", err)
	}
	release()
}

// TestCallsOfAQueryShareItsAccount exceeds the limit with two calls that each fit. That is the query's own fault, so
// the error must not say to try again.
func TestCallsOfAQueryShareItsAccount(t *testing.T) {
	r := newRig(t)
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: cpu(t)})
	if err != nil {
		t.Fatal(err)
	}
	r.store.EXPECT().ReadSamples(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, _ []shard.ID, q rawdata.Query) (rawdata.Result, error) {
			return rawdata.Result{nil}, q.MemoryBudget().Take(poolBytes * 3 / 4)
		})
	memory, release, err := r.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	stage := outbound.NewMemoryScope(memory)
	own, other := inbound.SamplesRequest{
		Query: q.WithMemoryBudget(stage), Requirement: none,
	}, inbound.SamplesRequest{Query: q, Requirement: none}
	if _, _, err := r.Samples(t.Context(), own); err != nil {
		t.Fatal(err)
	}
	_, _, err = r.Samples(t.Context(), own)
	wantFault(t, err, fault.Unprocessable, "question_too_large")
	_, _, err = r.Samples(t.Context(), other)
	wantFault(t, err, fault.Exhausted, "question_memory")
	stage.Release()
	if _, _, err := r.Samples(t.Context(), other); err != nil {
		t.Errorf("after a stage of the query has ended: %v, want its memory free for others", err)
	}
}

// TestTooLargeNextToOtherQueries grows a query while a small one runs, as rules do all the time.
func TestTooLargeNextToOtherQueries(t *testing.T) {
	service := query.New(shard.Map{}, nil, query.NewResultMemory(16<<20, nil))
	var memory aggregate.MemoryBudget
	for range 2 {
		account, release, err := service.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		memory = account
	}
	var err error
	for err == nil {
		err = memory.Take(1000)
	}
	wantFault(t, err, fault.Unprocessable, "question_too_large")
}

// TestPushdownWaitsForWrites also checks that a query without an account keeps no memory.
func TestPushdownWaitsForWrites(t *testing.T) {
	r := newRig(t)
	q, err := rangefunc.NewQuery(0, 1, rangefunc.Part{
		Metric: cpu(t), Function: rangefunc.Newest, Range: time.Second, First: 1, Aggregation: rangefunc.Sum,
	})
	if err != nil {
		t.Fatal(err)
	}
	series, err := metric.ParseSeriesKey("cpu")
	if err != nil {
		t.Fatal(err)
	}
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil).Times(2)
	r.store.EXPECT().Pushdown(gomock.Any(), r.shards, gomock.Any()).Times(2).DoAndReturn(
		func(ctx context.Context, _ []shard.ID, q rangefunc.Query) (rangefunc.Result, error) {
			column := rawdata.NewRegularColumn(0, 1, []float64{1, 7})
			result, err := rangefunc.Compute(q, rawdata.Result{{{Series: series, Columns: []rawdata.Column{column}}}},
				ctx.Err)
			return result, errors.Join(err, q.MemoryBudget().Take(poolBytes*3/4))
		})
	for range 2 {
		result, err := r.Pushdown(t.Context(), inbound.PushdownRequest{Query: q, Requirement: linearizable})
		if err != nil {
			t.Fatal(err)
		}
		if values, ok := result[0].Groups[0].Values(rangefunc.Sum); !ok || !slices.Equal(values, []float64{7}) {
			t.Errorf("values=%v, want the newest, 7", values)
		}
	}
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(outbound.ErrNotProposed)
	_, err = r.Pushdown(t.Context(), inbound.PushdownRequest{Query: q, Requirement: linearizable})
	wantFault(t, err, fault.Unavailable, "no_leader")
}

func TestNotFound(t *testing.T) {
	r := newRig(t)
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "host", Value: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil).AnyTimes()
	r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(aggregate.Table{}, nil)
	_, err = r.aggregate(t.Context(), linearizable)
	wantFault(t, err, fault.NotFound, "metric_not_found")

	f := func(matchers metric.Matchers, listed []string, want string) {
		t.Helper()
		ofCPU := gomock.Cond(func(q reads.Latest) bool { return q.Metric == cpu(t) })
		r.store.EXPECT().Latest(gomock.Any(), r.shards, ofCPU).Return(metric.Sample{}, false, nil)
		r.store.EXPECT().ListSeries(gomock.Any(), r.shards, gomock.Any()).Return(listed, nil)
		_, err := r.Latest(t.Context(), inbound.LatestRequest{Metric: cpu(t), Matchers: matchers})
		wantFault(t, err, fault.NotFound, "metric_not_found")
		if !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f(metric.Matchers{}, nil, `metric "cpu" has no sample; check the name`)
	f(matchers, nil, `metric "cpu" has no sample with these tags; check the name and the tags`)
	f(matchers, []string{"cpu"}, "has no finite sample with these tags; use PromQL for native histograms and NaNs")
}

func TestKnownMetricWithoutSamplesInRangeIsNoError(t *testing.T) {
	r := newRig(t)
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(nil)
	r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).
		Return(aggregate.Table{SeriesKnown: true}, nil)
	result, err := r.aggregate(t.Context(), linearizable)
	if err != nil {
		t.Fatal(err)
	}
	if values := only(t, result); !values[0].Null || values[3].Number != 0 {
		t.Errorf("values=%+v, want null and count 0", values)
	}
}

func TestErrorsKeepTheirKind(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
		kind fault.Kind
		code string
	}{
		{"no leader", outbound.ErrNotProposed, fault.Unavailable, "no_leader"},
		{"limit", aggregate.ErrTooManyCells, fault.Unprocessable, "too_many_cells"},
		{"foreign", errors.New("disk on fire"), fault.Internal, "internal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t)
			r.replicas.EXPECT().Fence(gomock.Any(), r.shards).Return(c.err)
			_, err := r.aggregate(t.Context(), linearizable)
			wantFault(t, err, c.kind, c.code)
			r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(aggregate.Table{}, c.err)
			_, err = r.aggregate(t.Context(), none)
			wantFault(t, err, c.kind, c.code)
			if !errors.Is(err, c.err) {
				t.Errorf("err=%v lost its cause %v", err, c.err)
			}
		})
	}
}

func TestOverflowIsRejected(t *testing.T) {
	r := newRig(t)
	r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Return(tableOf(1e308, 1e308), nil)
	_, err := r.aggregate(t.Context(), none)
	wantFault(t, err, fault.Unprocessable, "overflow")
}

// hang waits for ctx's end, as a fence without a leader's response does.
func hang(ctx context.Context, _ []shard.ID) error {
	<-ctx.Done()
	return context.Cause(ctx)
}

func TestDeadline(t *testing.T) {
	for _, c := range []struct {
		name       string
		own        time.Duration
		want       time.Duration
		wantedCode string
	}{
		{"default", 0, query.DeadlineDefault, "query_timeout"},
		{"later", time.Hour, time.Hour, "query_timeout"},
		{"sooner", time.Second, time.Second, "query_timeout"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.replicas.EXPECT().Fence(gomock.Any(), r.shards).DoAndReturn(hang)
				ctx := t.Context()
				if c.own > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.own)
					defer cancel()
				}
				begin := time.Now()
				_, err := r.aggregate(ctx, linearizable)
				wantFault(t, err, fault.Timeout, c.wantedCode)
				if took := time.Since(begin); took != c.want {
					t.Errorf("failed after %v, want %v", took, c.want)
				}
			})
		})
	}
}

func TestClientGone(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	r.replicas.EXPECT().Fence(gomock.Any(), r.shards).DoAndReturn(func(ctx context.Context, ids []shard.ID) error {
		cancel()
		return hang(ctx, ids)
	})
	_, err := r.aggregate(ctx, linearizable)
	wantFault(t, err, fault.Canceled, "query_canceled")
}

func TestComputingIsBoundedAndWaitsInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		release := make(chan struct{})
		var mu sync.Mutex
		running, most := 0, 0
		count := func(d int) {
			mu.Lock()
			defer mu.Unlock()
			running += d
			most = max(most, running)
		}
		r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).AnyTimes().DoAndReturn(
			func(context.Context, []shard.ID, aggregate.Query) (aggregate.Table, error) {
				count(1)
				<-release
				count(-1)
				return tableOf(1), nil
			})
		errs := make(chan error, query.InFlightMax)
		for range query.InFlightMax {
			go func() {
				_, err := r.aggregate(t.Context(), none)
				errs <- err
			}()
		}
		synctest.Wait()
		_, err := r.aggregate(t.Context(), none)
		wantFault(t, err, fault.Exhausted, "query_limit")
		if fault.From(err).RetryAfter() <= 0 {
			t.Error("query_limit comes without advice when to retry")
		}
		close(release)
		for range query.InFlightMax {
			if err := <-errs; err != nil {
				t.Errorf("a waiting query failed: %v", err)
			}
		}
		if most != query.ComputingMax {
			t.Errorf("%d queries computed at once, want %d", most, query.ComputingMax)
		}
	})
}

// TestDeadlineElsewhere has another node's adapter report a timeout with its own code: the query's
// code is the same as for this node's replicas.
func TestDeadlineElsewhere(t *testing.T) {
	f := func(elsewhere error, kind fault.Kind, code string) {
		t.Helper()
		shards := outboundmock.NewMockReader(gomock.NewController(t))
		shards.EXPECT().
			Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Partials{})).
			Return(aggregate.Table{}, elsewhere)
		r := newRig(t)
		placement, err := shard.NewMap(8, 2)
		if err != nil {
			t.Fatal(err)
		}
		r.Service = query.New(placement, shards, query.NewResultMemory(poolBytes, nil))
		_, err = r.aggregate(t.Context(), none)
		wantFault(t, err, kind, code)
	}
	f(fmt.Errorf("partials of node b: %w",
		fault.Wrap(context.DeadlineExceeded, fault.Timeout, "timeout", "the request ran out of its time")),
		fault.Timeout, "query_timeout")
	f(consistency.Stale([]uint32{1}, time.Second), fault.Timeout, "stale")
	f(fault.Wrap(context.DeadlineExceeded, fault.Unavailable, "no_replica", "no replica can be read now"),
		fault.Unavailable, "no_replica")
}

func TestWaitingForATurnEndsWithTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		release := make(chan struct{})
		r.store.EXPECT().Partials(gomock.Any(), r.shards, sameQuery(r.query)).Times(query.ComputingMax).DoAndReturn(
			func(context.Context, []shard.ID, aggregate.Query) (aggregate.Table, error) {
				<-release
				return tableOf(1), nil
			})
		done := make(chan struct{}, query.ComputingMax)
		for range query.ComputingMax {
			go func() {
				_, _ = r.aggregate(t.Context(), none)
				done <- struct{}{}
			}()
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := r.aggregate(ctx, none)
		wantFault(t, err, fault.Timeout, "query_timeout")
		close(release)
		for range query.ComputingMax {
			<-done
		}
	})
}
