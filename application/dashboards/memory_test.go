package dashboards_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/dashboards"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var errNoMemory = errors.New("no memory")

type budget struct {
	limit int64
	held  atomic.Int64
}

func (b *budget) Take(bytes int64) error {
	if b.held.Add(bytes) > b.limit {
		b.held.Add(-bytes)
		return errNoMemory
	}
	return nil
}

func list(ctx context.Context, s *dashboards.Service) (all []inbound.Dashboard, err error) {
	err = s.EachDashboard(ctx, func(d inbound.Dashboard) error {
		all = append(all, d)
		return nil
	})
	return all, err
}

func TestListingHoldsTheMemoryOfOneDashboard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		documents := outboundmock.NewMockDocuments(gomock.NewController(t))
		expect := documents.EXPECT()
		expect.Fence(gomock.Any()).AnyTimes()
		expect.Sizes(kind).Return(map[string]int{"a": 10, "removed": 10, "z": 1000}, nil).AnyTimes()
		expect.Get(kind, "removed").Return(outbound.Document{}, fault.New(fault.NotFound, "document_unknown", ""))
		expect.Get(kind, gomock.Any()).Return(stored, nil).Times(3)
		s := dashboards.New(documents, &budget{limit: 1000 * inbound.DashboardMemoryFactor}, lowestLevel)

		ctx, cancel := context.WithCancel(t.Context())
		if all, err := list(ctx, s); len(all) != 2 || err != nil {
			t.Errorf("%d dashboards, %v, want 2", len(all), err)
		}
		_, errOne := s.Dashboard(t.Context(), "a")
		_, errAll := list(t.Context(), s)
		if !errors.Is(errOne, errNoMemory) || !errors.Is(errAll, errNoMemory) {
			t.Errorf("beside the listing: %v and %v, want %v", errOne, errAll, errNoMemory)
		}
		cancel()
		synctest.Wait()
		if _, err := s.Dashboard(t.Context(), "z"); err != nil {
			t.Errorf("after the listing: %v", err)
		}
	})
}

func TestReplacementDoesNotCompeteWithItself(t *testing.T) {
	documents := outboundmock.NewMockDocuments(gomock.NewController(t))
	expect := documents.EXPECT()
	expect.Fence(gomock.Any())
	expect.Sizes(kind).Return(map[string]int{team.Name: len(stored.Content)}, nil)
	expect.Get(kind, team.Name).Return(stored, nil)
	expect.Put(gomock.Any(), stored)
	s := dashboards.New(documents, &budget{limit: 0}, lowestLevel)
	if _, err := s.SetDashboard(t.Context(), team); err != nil {
		t.Error(err)
	}
}
