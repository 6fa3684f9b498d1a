package httpapi

import (
	"context"
	"net/http"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/deletion"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestGoldenSeries(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	var found inbound.Listed
	var failure error
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(context.Context, inbound.ListRequest) (inbound.Listed, error) { return found, failure })
	f := func(target string, listed inbound.Listed, err error) {
		found, failure = listed, err
		r := request("GET", target, "", response.HeaderRequestID, "id-1")
		tr.add(r, "", rg.do(r))
	}
	two := inbound.Listed{Items: []string{`cpu`, `cpu{az="\"",host="a"}`}, Truncated: true}
	words := inbound.Listed{Items: []string{"a", `b"`}}
	f("/series", two, nil)
	f("/series?metric=cpu&tag.host=a&limit=2&level=none", two, nil)
	f("/series?list=metrics", words, nil)
	f("/series?list=tag_keys&metric=cpu", words, nil)
	ranked := inbound.Listed{Items: []string{"700\tcpu", "3\ta\"b"}, Truncated: true}
	f("/series/top", ranked, nil)
	f("/series/top?by=value&metric=cpu&key=host&limit=1", inbound.Listed{Items: ranked.Items}, nil)
	f("/series/top?by=value&key=host", ranked, nil)
	f("/series/top?by=value&metric=cpu", ranked, nil)
	f("/series/top?by=tag&ended=true", ranked, nil)
	f("/series/top?by=host", ranked, nil)
	f("/series?list=tag_values&key=host&freshness=5s", inbound.Listed{}, nil)
	f("/series", inbound.Listed{Items: []string{`cpu{`}}, nil)
	f("/series?list=tags", words, nil)
	f("/series?list=tag_values", words, nil)
	f("/series?key=host", words, nil)
	f("/series?limit=0", words, nil)
	f("/series?limit=100001", words, nil)
	f("/series?limit=all", words, nil)
	f("/series?metric=", words, nil)
	f("/series?name=cpu", words, nil)
	f("/series", words, fault.New(fault.Unavailable, "no_leader", "m").WithDetail("shards", []uint32{1}))
	golden(t, "series.txt", tr.String())
}

// TestGoldenTagRanking checks that values are counted in all shards.
func TestGoldenTagRanking(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.ListRequest) (inbound.Listed, error) {
			l := req.Listing
			switch {
			case l.Kind() == metric.RankTags:
				return inbound.Listed{Items: []string{"3\thost", "2\tuser", "1\tdeleted"}}, nil
			case l.Kind() == metric.ListTagKeys:
				return inbound.Listed{Items: []string{"host", "user"}}, nil
			case !l.Active() && l.Key() == "user":
				return inbound.Listed{Items: make([]string, l.Limit()), Truncated: true}, nil
			}
			return inbound.Listed{Items: make([]string, map[string]int{"host": 3, "user": 14}[l.Key()])}, nil
		})
	var tr transcript
	for _, more := range []string{"", "&limit=1", "&metric=cpu", "&metric=cpu&ended=true"} {
		r := request("GET", "/series/top?by=tag"+more, "")
		tr.add(r, "", rg.do(r))
	}
	golden(t, "tagranking.txt", tr.String())
}

func TestSeriesParametersReachThePort(t *testing.T) {
	rg := newRig(t, nil)
	cpu, err := metric.New("cpu")
	if err != nil {
		t.Fatal(err)
	}
	f := func(
		target string, kind metric.ListingKind, name metric.Metric, key string, limit int, level consistency.Level,
	) {
		t.Helper()
		rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).DoAndReturn(
			func(ctx context.Context, req inbound.ListRequest) (inbound.Listed, error) {
				l := req.Listing
				if l.Kind() != kind || l.Metric() != name || l.Key() != key || l.Limit() != limit ||
					req.Requirement.Level() != level {
					t.Errorf("%s: the request is %+v", target, req)
				}
				if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > QueryTimeoutDefault {
					t.Errorf("%s: no deadline", target)
				}
				return inbound.Listed{}, nil
			})
		if w := rg.do(request("GET", target, "")); w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
	f("/series", metric.ListSeries, metric.Metric{}, "", metric.ListingDefault, consistency.Linearizable)
	f("/series?list=series&metric=cpu&limit=7", metric.ListSeries, cpu, "", 7, consistency.Linearizable)
	f("/series?list=metrics&level=none", metric.ListMetrics, metric.Metric{}, "", metric.ListingDefault,
		consistency.None)
	f("/series?list=tag_keys", metric.ListTagKeys, metric.Metric{}, "", metric.ListingDefault, consistency.Linearizable)
	f("/series/top", metric.RankMetrics, metric.Metric{}, "", metric.RankedMax, consistency.Linearizable)
	f("/series/top?by=value&metric=cpu&key=host&limit=50000&level=none", metric.RankTagValues, cpu, "host", 50000,
		consistency.None)
	f("/series?list=tag_values&key=host&limit=100000&timeout=1s", metric.ListTagValues, metric.Metric{}, "host",
		metric.ListingMax, consistency.Linearizable)
}

func TestGoldenDelete(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	var failure error
	rg.deletions.instead = func(_ context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
		whole := d.Range == calendar.AllTime()
		return inbound.DeleteReply{Samples: 17, Counted: whole, ArchivePending: !whole}, failure
	}
	f := func(target string, err error) {
		failure = err
		r := request("DELETE", target, "")
		tr.add(r, "", rg.do(r))
	}
	f("/metrics/cpu", nil)
	f("/metrics/cpu?from=2024-08-01T12:00:00Z&to=2024-08-01T13:00:00%2B01:00&timeout=1s", nil)
	f("/metrics/cpu", fault.New(fault.NotFound, "metric_not_found", "m"))
	f("/metrics/cpu", fault.New(fault.Unavailable, "no_leader", "m").WithDetail("shards", []uint32{1}))
	f("/metrics/cpu?from=noon", nil)
	f("/metrics/cpu?from=2024-08-02T12:00:00Z&to=2024-08-01T12:00:00Z", nil)
	f("/metrics/cpu?host=a", nil)
	f("/metrics/a%00b", nil)
	f("/metrics", nil)
	golden(t, "delete.txt", tr.String())
}

func TestDeleteNamesMetricAndRange(t *testing.T) {
	rg := newRig(t, nil)
	f := func(target, name string, from, to *metric.Timestamp) {
		t.Helper()
		want, err := calendar.NewTimeRange(from, to)
		if err != nil {
			t.Fatal(err)
		}
		rg.deletions.instead = func(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
			if d.Selectors[0].Metric.String() != name || d.Range != want {
				t.Errorf("%s: the request is %+v, want %s in %v", target, d, name, want)
			}
			if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > deletion.TimeoutMax {
				t.Errorf("%s: no deadline", target)
			}
			return inbound.DeleteReply{}, nil
		}
		if w := rg.do(request("DELETE", target, "")); w.Code != http.StatusNoContent || w.Body.Len() > 0 {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
	at := received
	f("/metrics/cpu", "cpu", nil, nil)
	f("/metrics/a%2Fb?from=2024-08-01T12:00:00Z", "a/b", &at, nil)
	f("/metrics/cpu?to=2024-08-01T14:00:00+02:00", "cpu", nil, &at)
}
