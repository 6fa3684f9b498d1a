package query_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestTenLargeQueriesShareOneBudget runs ten queries that each need a third of the memory, and holds their results: as
// many succeed as fit, whatever their results are made of.
func TestTenLargeQueriesShareOneBudget(t *testing.T) { synctest.Test(t, runTenLargeQueries) }

func runTenLargeQueries(t *testing.T) {
	t.Helper()
	const groups = 50_000 // some 20 MB
	r := newRig(t)
	r.store.EXPECT().Partials(gomock.Any(), r.shards, gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, _ []shard.ID, q aggregate.Query) (aggregate.Table, error) {
			b := aggregate.NewBuilder(q)
			b.MarkKnown()
			for i := range groups {
				group, err := b.Group([]string{strconv.Itoa(i)})
				if err == nil {
					err = group.Add(0, float64(i))
				}
				if err != nil {
					return aggregate.Table{}, err
				}
			}
			return b.Table(), nil
		})
	grouped, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: cpu(t), GroupBy: []string{"host"}})
	if err != nil {
		t.Fatal(err)
	}
	var results []aggregate.Result
	run := func() error {
		result, err := r.Aggregate(t.Context(), inbound.AggregateRequest{
			Request:     aggregate.Request{Query: grouped, Aggregations: aggregate.DefaultAggregations(), Limit: 1},
			Requirement: none,
		})
		if err == nil {
			results = append(results, result)
		}
		return err
	}
	for range 10 {
		if err := run(); err != nil {
			wantFault(t, err, fault.Exhausted, "question_memory")
		}
	}
	if len(results) != 3 {
		t.Errorf("%d queries of some 20 MB each were served within %d bytes, want 3", len(results), poolBytes)
	}
	for i := range results {
		results[i].Release()
	}
	if err := run(); err != nil {
		t.Errorf("after the others were read: %v", err)
	}
}

// TestOneOfSeveralLargeQueriesSucceeds has queries grow in step, so that all of them lack memory before any has ended.
func TestOneOfSeveralLargeQueriesSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const queries, steps = 8, 100
		r := newRig(t)
		r.store.EXPECT().Partials(gomock.Any(), r.shards, gomock.Any()).AnyTimes().DoAndReturn(
			func(_ context.Context, _ []shard.ID, q aggregate.Query) (aggregate.Table, error) {
				for range steps {
					if err := q.MemoryBudget().Take(poolBytes * 3 / 4 / steps); err != nil {
						time.Sleep(100 * time.Millisecond) // virtual: the query takes a while to end
						return aggregate.Table{}, err
					}
					time.Sleep(time.Millisecond)
				}
				return aggregate.Table{SeriesKnown: true}, nil
			})
		q, err := aggregate.NewQuery(aggregate.QuerySpec{Metric: cpu(t)})
		if err != nil {
			t.Fatal(err)
		}
		errs := make([]error, queries)
		var running sync.WaitGroup
		for i := range errs {
			running.Go(func() {
				var result aggregate.Result
				result, errs[i] = r.Aggregate(t.Context(), inbound.AggregateRequest{
					Request:     aggregate.Request{Query: q, Aggregations: aggregate.DefaultAggregations()},
					Requirement: none,
				})
				result.Release()
			})
		}
		running.Wait()
		if !slices.Contains(errs, nil) {
			t.Errorf("all queries failed: %v", errs)
		}
	})
}

// TestListingsShareTheBudget checks that a listing counts until its request is over.
func TestListingsShareTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.store.EXPECT().ListSeries(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().
			Return([]string{strings.Repeat("a", poolBytes*2/5)}, nil)
		of, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListSeries, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		list := func(ctx context.Context) error {
			_, err := r.ListSeries(ctx, inbound.ListRequest{Listing: of, Requirement: none})
			return err
		}
		first, end := context.WithCancel(t.Context())
		if err := errors.Join(list(first), list(t.Context())); err != nil {
			t.Fatal(err)
		}
		wantFault(t, list(t.Context()), fault.Exhausted, "question_memory")
		end()
		synctest.Wait()
		if err := list(t.Context()); err != nil {
			t.Errorf("after the first request: %v", err)
		}
	})
}

func TestQueriesLargerThanTheBudgetAreRejected(t *testing.T) {
	r := newRig(t)
	r.store.EXPECT().Partials(gomock.Any(), r.shards, gomock.Any()).Times(2).DoAndReturn(
		func(_ context.Context, _ []shard.ID, q aggregate.Query) (aggregate.Table, error) {
			return tableOf(1), q.MemoryBudget().Take(poolBytes + 1)
		})
	_, err := r.aggregate(t.Context(), none)
	wantFault(t, err, fault.Unprocessable, "question_too_large")
	// The tables that are computed for other nodes are bounded as well.
	_, err = outbound.Read(
		t.Context(),
		r.local,
		reads.InShards(consistency.Read{Shards: r.shards, Requirement: none}),
		reads.Partials{Query: r.query},
	)
	wantFault(t, err, fault.Unprocessable, "question_too_large")
}

// TestQueriesWaitALittleForMemory fills the pool: of two further queries, one is rejected after a while, and the later
// one is served once memory is free.
func TestQueriesWaitALittleForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		release := make(chan struct{})
		first := r.store.EXPECT().Partials(gomock.Any(), r.shards, gomock.Any()).DoAndReturn(
			func(_ context.Context, _ []shard.ID, q aggregate.Query) (aggregate.Table, error) {
				err := q.MemoryBudget().Take(poolBytes)
				<-release
				return tableOf(1), err
			})
		r.store.EXPECT().Partials(gomock.Any(), r.shards, gomock.Any()).After(first.Call).Return(tableOf(1), nil)
		done := make(chan error)
		run := func() {
			result, err := r.aggregate(t.Context(), none)
			result.Release()
			done <- err
		}
		go run()
		synctest.Wait()
		go run()
		wantFault(t, <-done, fault.Exhausted, "question_memory")
		go run()
		synctest.Wait()
		close(release)
		for range 2 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	})
}
