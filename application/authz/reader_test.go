package authz_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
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

var anything = gomock.Any()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// teamA returns the series with the tag team="a".
func teamA(t *testing.T) metric.Part {
	t.Helper()
	return part(t, metric.Matcher{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}})
}

// catalog lists series as storage does.
type catalog []string

func (c catalog) Read(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
	l, ok := op.(reads.List)
	if !ok {
		return aggregate.Table{SeriesKnown: true}, nil
	}
	var items []string
	for _, key := range c {
		s, err := metric.ParseSeriesKey(key)
		if err != nil {
			return nil, err
		}
		if !l.Covers(s.Name()) || !l.Matchers().Match(s.Tags()) {
			continue
		}
		if l.Kind() == metric.ListMetrics {
			key = s.Name().String()
		}
		items = append(items, key)
	}
	return l.Merge([]reads.Result{nil, items})
}

// queriesOf returns the service that clients use.
func queriesOf(next outbound.Reader) inbound.Queries {
	return query.New(must(shard.NewMap(1, 1)), next, query.NewResultMemory(1<<30, nil)).
		Over(authz.NewReader(next))
}

func part(t *testing.T, list ...metric.Matcher) metric.Part {
	t.Helper()
	p, err := metric.NewPart(list)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestListingsByName lists all metrics for a caller who may read some of them by name. Each listing queries the cluster
// once.
func TestListingsByName(t *testing.T) {
	stored := outboundmock.NewMockReader(gomock.NewController(t))
	stored.EXPECT().Read(anything, anything, anything).
		DoAndReturn(catalog{`app_a{x="1"}`, `app_a{x="2"}`, `app_b`, `db{x="1"}`}.Read).Times(4)
	q := queriesOf(stored)
	permitted := part(t, metric.Matcher{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"app_.*"}})
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: permitted})
	f := func(kind metric.ListingKind, limit int, truncated bool, want ...string) {
		t.Helper()
		listing, err := metric.NewListing(metric.ListingSpec{Kind: kind, Limit: limit})
		if err != nil {
			t.Fatal(err)
		}
		got, err := q.ListSeries(ctx, inbound.ListRequest{Listing: listing})
		if err != nil || got.Truncated != truncated || !slices.Equal(got.Items, want) {
			t.Errorf("%v, %v, want %q truncated=%v", got, err, want, truncated)
		}
	}
	f(metric.ListMetrics, 9, false, "app_a", "app_b")
	f(metric.ListMetrics, 1, true, "app_a")
	f(metric.ListSeries, 9, false, `app_a{x="1"}`, `app_a{x="2"}`, "app_b")
	f(metric.ListSeries, 2, true, `app_a{x="1"}`, `app_a{x="2"}`)
	ranking, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := q.ListSeries(ctx, inbound.ListRequest{Listing: ranking}); fault.KindOf(err) != fault.Forbidden {
		t.Errorf("a ranking of all series: %v", err)
	}
}

// TestQueriesAreNarrowed sends each kind of query for a whole metric. Only unrestricted callers may select team b.
func TestQueriesAreNarrowed(t *testing.T) {
	for name, permitted := range map[string]metric.Part{"restricted": teamA(t), "unrestricted": {}} {
		t.Run(name, func(t *testing.T) {
			own, other := must(metric.ParseSeriesKey(`m{team="a"}`)), must(metric.ParseSeriesKey(`m{team="b"}`))
			allowed := func(m metric.Matchers) bool {
				return m.Match(own.Tags()) && m.Match(other.Tags()) == permitted.IsAll()
			}
			next := outboundmock.NewMockReader(gomock.NewController(t))
			expect := func(op gomock.Matcher) *outboundmock.MockReaderReadCall {
				return next.EXPECT().Read(anything, anything, op)
			}
			expect(gomock.Cond(func(op reads.Latest) bool { return allowed(op.Matchers) })).
				Return(reads.Newest{Found: true}, nil)
			expect(gomock.Cond(func(op reads.Partials) bool { return allowed(op.Matchers()) })).
				Return(aggregate.Table{SeriesKnown: true}, nil)
			expect(gomock.Cond(func(op reads.PlanPage) bool { return allowed(op.Matchers) })).
				Return(rawdata.OnePage, nil)
			expect(gomock.Cond(func(op reads.Samples) bool { return allowed(op.Selectors()[0].Matchers) })).
				Return(rawdata.Result{nil}, nil).Times(2)
			expect(gomock.Cond(func(op reads.Pushdown) bool { return allowed(op.Parts()[0].Matchers) }))
			expect(gomock.Cond(func(op reads.List) bool { return allowed(op.Matchers()) })).
				Return([]string{"m"}, nil).MinTimes(1)

			q := queriesOf(next)
			ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: permitted})
			m := own.Name()
			selector := rawdata.Selector{Metric: m}
			sum := rangefunc.Part{Metric: m, Function: rangefunc.Newest, Aggregation: rangefunc.Sum, Range: time.Minute}
			listing := must(metric.NewListing(metric.ListingSpec{Kind: metric.ListSeries, Metric: m}))
			var errs [6]error
			_, errs[0] = q.Latest(ctx, inbound.LatestRequest{Metric: m})
			_, errs[1] = q.Aggregate(ctx, aggregateOf(m))
			_, _, errs[2] = q.SamplesPage(ctx, inbound.PageRequest{
				Selector: rawdata.Selector{Metric: m, Range: calendar.AllTime()}, Limit: 1,
			})
			_, _, errs[3] = q.Samples(ctx, inbound.SamplesRequest{Query: must(rawdata.NewQuery(selector))})
			_, errs[4] = q.Pushdown(ctx, inbound.PushdownRequest{Query: must(rangefunc.NewQuery(0, 1, sum))})
			_, errs[5] = q.ListSeries(ctx, inbound.ListRequest{Listing: listing})
			if err := errors.Join(errs[:]...); err != nil {
				t.Error(err)
			}
		})
	}
}

func aggregateOf(m metric.Metric) inbound.AggregateRequest {
	return inbound.AggregateRequest{
		Request: aggregate.Request{
			Query: must(
				aggregate.NewQuery(aggregate.QuerySpec{Metric: m}),
			),
			Aggregations: aggregate.DefaultAggregations(),
		},
	}
}

// TestMetricOfOthersAppearsNotToExist also checks that the lookup needs no more consistency than the query.
func TestMetricOfOthersAppearsNotToExist(t *testing.T) {
	req := aggregateOf(must(metric.New("m")))
	req.Requirement = consistency.Of(consistency.None)
	next := outboundmock.NewMockReader(gomock.NewController(t))
	next.EXPECT().
		Read(anything, gomock.Cond(func(r reads.Target) bool { return r.Requirement == req.Requirement }), anything).
		Times(2).
		DoAndReturn(catalog{`m{team="b"}`, `n{team="a"}`}.Read)
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: teamA(t)})
	_, err := queriesOf(next).Aggregate(ctx, req)
	if fault.KindOf(err) != fault.NotFound {
		t.Errorf("Aggregate = %v, want NotFound", err)
	}
}

func TestListingsByTag(t *testing.T) {
	next := outboundmock.NewMockReader(gomock.NewController(t))
	next.EXPECT().Read(anything, anything, anything).DoAndReturn(catalog{`m{team="b"}`, `n{team="a"}`}.Read)
	ctx := inbound.WithPermission(t.Context(), inbound.Permission{Reads: teamA(t)})
	req := inbound.ListRequest{Listing: must(metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics}))}
	got, err := queriesOf(next).ListSeries(ctx, req)
	if err != nil || !slices.Equal(got.Items, []string{"n"}) {
		t.Errorf("ListSeries = %v, %v, want n", got, err)
	}
}
