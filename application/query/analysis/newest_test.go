package analysis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// history serves listings and aggregations of the metric m naively.
type history struct {
	inbound.Queries
	times     map[string][]int64 // by series key, ascending
	truncates bool               // its listings
	visited   int                // samples
}

func (h *history) ListSeries(context.Context, inbound.ListRequest) (listed inbound.Listed, err error) {
	for key := range h.times {
		listed.Items = append(listed.Items, key)
		if h.truncates {
			listed.Truncated = true
			break
		}
	}
	return listed, nil
}

func (h *history) Aggregate(_ context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
	return aggregatetest.Compute(req.Request, h.tableOf)
}

func (h *history) tableOf(q aggregate.Query) (none aggregate.Table, _ error) {
	b := aggregate.NewBuilder(q)
	for key, times := range h.times {
		series, _ := metric.ParseSeriesKey(key)
		fold, err := b.Fold(series)
		for _, at := range times {
			if at >= int64(q.Range().From()) && at <= int64(q.Range().To()) && q.Matchers().Match(series.Tags()) {
				h.visited++
				err = errors.Join(err, fold.Add(metric.Timestamp(at), 1))
			}
		}
		if err != nil {
			return none, err
		}
	}
	return b.Table(), nil
}

func (h *history) newest(t *testing.T, req outbound.NewestRequest) outbound.NewestSamples {
	t.Helper()
	req.Metric, _ = metric.New("m")
	found, err := (&tables{reader: h}).Newest(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestNewestSamplesAreFound(t *testing.T) {
	for _, seed := range testseed.Range(t, 500) {
		r := rand.New(rand.NewPCG(seed, 0))
		anyTime := func() int64 { return (r.Int64N(200) - 150) * stepMin << (4 * r.IntN(4)) }
		h := &history{times: map[string][]int64{}}
		req := outbound.NewestRequest{Samples: 1 + r.IntN(5), Now: metric.Timestamp(anyTime())}
		req.GroupBy = []string{"a", "b"}[:r.IntN(3)]
		to := metric.Timestamp(anyTime())
		req.Range, _ = calendar.NewTimeRange(nil, &to)
		groups := map[string][]int64{}
		for i, key := range []string{`m{a="1",b="1"}`, `m{a="1",b="2"}`, `m{a="2"}`, `m{b="2"}`} {
			values := [][]string{{"1", "1"}, {"1", "2"}, {"2", ""}, {"", "2"}}[i]
			group, at := fmt.Sprintf("%q", values[:len(req.GroupBy)]), anyTime()
			for range r.IntN(400) {
				at += []int64{0, 1, stepMin - 1, stepMin}[r.IntN(4)]
				h.times[key] = append(h.times[key], at)
				if at <= int64(to) {
					groups[group] = append(groups[group], at)
				}
			}
		}
		found := h.newest(t, req)
		periods, since := found.Periods, map[string]int64{}
		for _, g := range found.Filled {
			since[fmt.Sprintf("%q", g.Values)] = g.Since
		}
		for group, times := range groups {
			slices.Sort(times)
			first, isFilled := since[group]
			if isFilled != (len(times) >= req.Samples) || (isFilled && first > times[len(times)-req.Samples]) {
				t.Fatalf("seed %d: the group %s with the times %v is among %v", seed, group, times, found.Filled)
			}
			for _, at := range times[max(0, len(times)-req.Samples):] {
				if !slices.ContainsFunc(periods, func(p [2]int64) bool { return p[0] <= at && at <= p[1] }) {
					t.Fatalf("seed %d: %v lacks %d of the group %s", seed, periods, at, group)
				}
			}
		}
	}
}

func TestTooManySeriesAreNotSearched(t *testing.T) {
	h := &history{times: map[string][]int64{`m{a="1"}`: {0}}, truncates: true}
	req := outbound.NewestRequest{Samples: 1}
	req.Metric, _ = metric.New("m")
	req.GroupBy, req.Range = []string{"a"}, calendar.AllTime()
	if _, err := (&tables{reader: h}).Newest(
		t.Context(),
		req,
	); !errors.Is(err, statement.ErrTooLarge) ||
		h.visited > 0 {
		t.Errorf("%v after counting %d samples, want ErrTooLarge and none", err, h.visited)
	}
}

// TestNewestSamplesCostNoHistory has ten hosts with a sample a minute for a month, one of which ended after a day.
func TestNewestSamplesCostNoHistory(t *testing.T) {
	const day = 24 * 60
	h := &history{times: map[string][]int64{}}
	for host := range 10 {
		key := fmt.Sprintf(`m{host="%d"}`, host)
		for minute := range int64(day + min(host, 1)*29*day) {
			h.times[key] = append(h.times[key], minute*stepMin)
		}
	}
	req := outbound.NewestRequest{Samples: 3, Now: 30 * day * stepMin}
	req.GroupBy, req.Range = []string{"host"}, calendar.AllTime()
	for _, p := range h.newest(t, req).Periods {
		if length := time.Duration(p[1]-p[0]) * time.Microsecond; length > time.Hour {
			t.Errorf("a period of %v, want minutes", length)
		}
	}
	if h.visited > 2*day {
		t.Errorf("%d samples were counted, want little more than those of the host that ended", h.visited)
	}
}
