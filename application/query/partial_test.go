package query_test

import (
	"context"
	"errors"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var errStore = fault.New(fault.Unavailable, outbound.CodeObjectStore, "the store is down")

// withoutStore is a reader of empty shards, whose archive is down.
type withoutStore struct{}

func (withoutStore) Read(_ context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	if target.Omit == nil {
		return nil, errStore
	}
	target.Omit(errStore)
	switch op.(type) {
	case reads.PlanPage:
		return rawdata.OnePage, nil
	case reads.Samples:
		return rawdata.Result{nil}, nil
	case reads.Partials:
		return aggregate.Table{}, nil
	}
	return []string{}, nil
}

func TestOnlyPartialRequestsOmitDays(t *testing.T) {
	r := newRig(t)
	s := r.Over(withoutStore{})
	f := func(name string, wantPartial fault.Kind, read func(allowPartial bool) (omitted, err error)) {
		t.Helper()
		if omitted, err := read(true); !errors.Is(omitted, errStore) || fault.KindOf(err) != wantPartial {
			t.Errorf("partial %s omits %v and returns %v, want the store's error as the omission", name, omitted, err)
		}
		if omitted, err := read(false); omitted != nil || !errors.Is(err, errStore) {
			t.Errorf("%s omits %v and returns %v, want it to fail", name, omitted, err)
		}
	}
	success := fault.KindOf(nil)
	f("Aggregate", fault.NotFound, func(allowed bool) (_, _ error) {
		count := aggregate.Request{Query: r.query, Aggregations: []aggregate.Aggregation{aggregate.Count}}
		result, err := s.Aggregate(t.Context(), inbound.AggregateRequest{Request: count, AllowPartial: allowed})
		return result.OmittedDays, err
	})
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics})
	if err != nil {
		t.Fatal(err)
	}
	f("ListSeries", success, func(allowed bool) (_, _ error) {
		listed, err := s.ListSeries(t.Context(), inbound.ListRequest{Listing: listing, AllowPartial: allowed})
		return listed.OmittedDays, err
	})
	all := rawdata.Selector{Metric: cpu(t), Range: calendar.AllTime()}
	f("Scan", success, func(allowed bool) (_, _ error) {
		c := s.Scan(inbound.ScanRequest{Selector: all, AllowPartial: allowed})
		err := inbound.Drain(t.Context(), c, func(*rawdata.Series) {})
		return c.OmittedDays(), err
	})
	f("SamplesPage", success, func(allowed bool) (_, _ error) {
		page, release, err := s.SamplesPage(t.Context(),
			inbound.PageRequest{Selector: all, Limit: 1, AllowPartial: allowed})
		if err == nil {
			release()
		}
		return page.OmittedDays, err
	})
}
