package query_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

func TestEachWorkloadHasItsOwnMemory(t *testing.T) {
	r := newRig(t)
	for class := range workload.Class(workload.Classes) {
		memory, release, err := r.For(class).Reserve(t.Context())
		if err != nil {
			t.Fatalf("class %d: %v", class, err)
		}
		defer release()
		if err := memory.Take(poolBytes); err != nil {
			t.Errorf("class %d does not get its whole limit: %v", class, err)
		}
	}
}

func TestRulesDoNotQueueBehindClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.replicas.EXPECT().Fence(gomock.Any(), gomock.Any()).AnyTimes()
		r.store.EXPECT().Latest(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
			func(ctx context.Context, _ []shard.ID, q reads.Latest) (metric.Sample, bool, error) {
				if q.WithoutSlot {
					return metric.Sample{}, false, reads.ErrNeedsSlot
				}
				if workload.Of(ctx) == workload.Clients {
					<-t.Context().Done()
				}
				return metric.Sample{}, true, nil
			})
		request := inbound.LatestRequest{Metric: cpu(t)}
		for range query.InFlightMax {
			go func() { _, _ = r.Latest(t.Context(), request) }()
		}
		synctest.Wait()
		if _, err := r.For(workload.Rules).Latest(t.Context(), request); err != nil {
			t.Error(err)
		}
	})
}

func TestOnlyALongSearchForTheLatestValueWaitsForASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.replicas.EXPECT().Fence(gomock.Any(), gomock.Any()).AnyTimes()
		endPanels := make(chan struct{})
		r.store.EXPECT().Partials(gomock.Any(), gomock.Any(), gomock.Any()).Times(query.ComputingMax).DoAndReturn(
			func(context.Context, []shard.ID, aggregate.Query) (aggregate.Table, error) {
				<-endPanels
				return tableOf(1), nil
			})
		for range query.ComputingMax {
			go func() { _, _ = r.aggregate(t.Context(), linearizable) }()
		}
		synctest.Wait()

		request := inbound.LatestRequest{Metric: cpu(t)}
		r.store.EXPECT().
			Latest(gomock.Any(), gomock.Any(), gomock.Any()).
			Return(metric.Sample{}, true, nil)
		if _, err := r.Latest(t.Context(), request); err != nil {
			t.Errorf("a brief search: %v", err)
		}

		r.store.EXPECT().Latest(gomock.Any(), gomock.Any(), gomock.Any()).Times(2).DoAndReturn(
			func(_ context.Context, _ []shard.ID, q reads.Latest) (metric.Sample, bool, error) {
				if q.WithoutSlot {
					return metric.Sample{}, false, reads.ErrNeedsSlot
				}
				return metric.Sample{}, true, nil
			})
		done := make(chan error, 1)
		go func() {
			_, err := r.Latest(t.Context(), request)
			done <- err
		}()
		synctest.Wait()
		if len(done) > 0 {
			t.Error("a long search has not waited for a slot")
		}
		close(endPanels)
		if err := <-done; err != nil {
			t.Errorf("a long search: %v", err)
		}
	})
}

func TestOnlyClientsAreChargedToTheAccount(t *testing.T) {
	const available = 1 << 20
	account, release, err := newRig(t).Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	memory := query.NewResultMemory(poolBytes, outbound.NewLimitedMemoryScope(account, available))
	service := query.New(shard.Map{}, nil, memory)
	f := func(class workload.Class, bytes int64, want error) {
		t.Helper()
		budget, release, err := service.For(class).Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		if err := budget.Take(bytes); !errors.Is(err, want) {
			t.Errorf("%d bytes for class %d: %v, want %v", bytes, class, err, want)
		}
	}
	f(workload.Clients, available, nil)
	f(workload.Clients, available, nil)
	f(workload.Clients, available+1, outbound.ErrMemoryScope)
	f(workload.Rules, poolBytes, nil)
}
