package bootstrap

import (
	"context"
	"errors"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// withMember calls use with a running node that has the series m{team="b"}.
func withMember(t *testing.T, use func(*member, metric.Series)) {
	t.Helper()
	series, err := metric.ParseSeriesKey(`m{team="b"}`)
	if err != nil {
		t.Fatal(err)
	}
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1"})
	err = during(t, n, func() {
		status, body := doRequest(
			t,
			n,
			http.MethodPost,
			"/metrics",
			`{"metric_name":"m","value":1,"tags":{"team":"b"}}`,
		)
		if status != http.StatusCreated {
			t.Errorf("write: %d %s", status, body)
			return
		}
		use(n.member.Load(), series)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// validArguments returns arguments for the methods that do not get as far as a read with zero values.
func validArguments(t *testing.T, name metric.Metric) []any {
	t.Helper()
	selector := rawdata.Selector{Metric: name, Range: calendar.AllTime()}
	samples, errSamples := rawdata.NewQuery(selector)
	partials, errPartials := selector.Query()
	listing, errListing := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics})
	pushdown, errPushdown := rangefunc.NewQuery(0, 1,
		rangefunc.Part{Metric: name, Function: rangefunc.Newest, Aggregation: rangefunc.Sum, Range: time.Minute})
	sql, errSQL := statement.New("FROM m", statement.CSV)
	if err := errors.Join(errSamples, errPartials, errListing, errPushdown, errSQL); err != nil {
		t.Error(err)
	}
	aggregation := aggregate.Request{Query: partials, Aggregations: aggregate.DefaultAggregations()}
	return []any{
		t.Context(), "name", io.Discard,
		inbound.LatestRequest{Metric: name},
		inbound.AggregateRequest{Request: aggregation},
		inbound.SamplesRequest{Query: samples},
		inbound.PageRequest{Selector: selector, Limit: 1},
		inbound.PushdownRequest{Query: pushdown},
		inbound.ListRequest{Listing: listing},
		inbound.StatementRequest{Statement: sql},
	}
}

// TestPortsRejectCallsWithoutAPermission calls every method that adapters get, as a protocol would that forgets it.
func TestPortsRejectCallsWithoutAPermission(t *testing.T) {
	free := map[string]string{
		"Queries.Reserve":         "only takes memory",
		"Queries.Scan":            "reads in Cursor.Next, see below",
		"Running.Queries":         "returns nothing, see TestRunningQueriesAreHiddenFromRestrictedCallers",
		"Running.Watch":           "gets the caller's own queries",
		"Senders.EntriesOf":       "is the decoder's lookup for a write",
		"Senders.NoteApplied":     "only notes which entries the decoder has used",
		"Statements.WriteSamples": "encodes samples that were read already",
	}
	withMember(t, func(m *member, series metric.Series) {
		valid := validArguments(t, series.Name())
		argument := func(of reflect.Type) reflect.Value {
			for _, v := range valid {
				if reflect.TypeOf(v).AssignableTo(of) {
					return reflect.ValueOf(v)
				}
			}
			return reflect.Zero(of)
		}
		for field, port := range reflect.ValueOf(m.ports()).Fields() {
			for method := range field.Type.Methods() {
				name := field.Name + "." + method.Name
				if free[name] != "" {
					continue
				}
				var args []reflect.Value
				for in := range method.Type.Ins() {
					args = append(args, argument(in))
				}
				results := port.MethodByName(method.Name).Call(args)
				err, _ := reflect.TypeAssert[error](results[len(results)-1])
				if err == nil || !strings.Contains(err.Error(), inbound.ErrNoPermission.Message()) {
					t.Errorf("%s returns %v, want %v", name, err, inbound.ErrNoPermission)
				}
			}
		}
		all := inbound.ScanRequest{Selector: rawdata.Selector{Metric: series.Name(), Range: calendar.AllTime()}}
		err := inbound.Drain(t.Context(), m.ports().Queries.Scan(all), func(*rawdata.Series) {})
		if !errors.Is(err, inbound.ErrNoPermission) {
			t.Errorf("a cursor returns %v, want %v", err, inbound.ErrNoPermission)
		}
	})
}

// TestInternalCallersHaveTheirOwnPermission uses their entries in a background task, and in a restricted request.
func TestInternalCallersHaveTheirOwnPermission(t *testing.T) {
	teamA, err := metric.NewPart([]metric.Matcher{{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}}})
	if err != nil {
		t.Fatal(err)
	}
	withMember(t, func(m *member, series metric.Series) {
		o, err := metric.NewObservation(series, 2)
		if err != nil {
			t.Error(err)
		}
		restricted := inbound.WithPermission(t.Context(), inbound.Permission{Reads: teamA, Writes: teamA})
		for _, ctx := range []context.Context{t.Context(), restricted} {
			for name, r := range map[string]inbound.Recorder{"own": m.ownRecorder(), "scrape": m.scrapeRecorder()} {
				reply, err := r.Record(ctx, inbound.RecordRequest{Observations: []metric.Observation{o}})
				if err != nil || reply.Stored != 1 {
					t.Errorf("the %s recorder stores %d samples, %v; want 1", name, reply.Stored, err)
				}
			}
			for class := range workload.Class(workload.Classes) {
				latest, err := m.unrestrictedQueries.For(class).
					Latest(ctx, inbound.LatestRequest{Metric: series.Name()})
				if err != nil || latest.Value() != 2 {
					t.Errorf("class %d reads %v, %v; want 2", class, latest, err)
				}
			}
		}
	})
}
