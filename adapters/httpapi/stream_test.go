package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// manyFunctions returns the maximum number of aggregations of a query.
func manyFunctions() string {
	names := []string{"avg", "min", "max", "sum", "count", "first", "last", "stddev", "rate", "increase", "delta"}
	for i := len(names); i < aggregate.AggregationsMax; i++ {
		names = append(names, fmt.Sprintf("p%d", i))
	}
	return strings.Join(names, ",")
}

// sparse returns two samples for each host, 10,000 minutes apart.
func sparse(tb testing.TB, hosts int) (samples []metric.Sample) {
	tb.Helper()
	for i := range hosts {
		key := fmt.Sprintf(`a{host="%d"}`, i)
		samples = append(samples, sample(tb, key, received, 1), sample(tb, key, received+9_999*60_000_000, 2))
	}
	return samples
}

// TestResponsesAreStreamed produces a response of over 40 MB from 24 samples.
func TestResponsesAreStreamed(t *testing.T) {
	const hosts, allocatedMax = 12, 4 << 20
	rg := newRig(t, nil)
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(aggregateOver(sparse(t, hosts)))
	w := &countingWriter{header: http.Header{}}
	r := request("GET", "/aggregate?metric=a&group_by=host&window=1m&fill=0&agg="+manyFunctions(), "")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	rg.ServeHTTP(w, r)
	runtime.ReadMemStats(&after)
	if w.sent < 40<<20 || w.status != http.StatusOK {
		t.Fatalf("status %d, %d bytes; want a response of over 40 MiB", w.status, w.sent)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > allocatedMax {
		t.Errorf("a response of %d bytes allocated %d, want at most %d", w.sent, allocated, allocatedMax)
	}
}

// countingWriter is a ResponseWriter that discards the body.
type countingWriter struct {
	header http.Header
	status int
	sent   int64
}

func (w *countingWriter) Header() http.Header { return w.header }

func (w *countingWriter) WriteHeader(status int) { w.status = status }

func (w *countingWriter) Write(b []byte) (int, error) {
	w.sent += int64(len(b))
	return len(b), nil
}

// TestLargeResponsesOfSeveralMetrics checks that only memory bounds the total number of values across metrics.
func TestLargeResponsesOfSeveralMetrics(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(aggregateOver(sparse(t, 6)))
	w := rg.do(request("HEAD",
		"/aggregate?metric=a&metric=a&metric=a&group_by=host&window=1m&fill=null&agg="+manyFunctions(), ""))
	if w.Code != http.StatusOK {
		t.Errorf("3 metrics of 1,920,000 values: %d %s", w.Code, w.Body)
	}
}

// TestEveryResponseIsJSON runs random queries over random values. A value that JSON cannot represent must cause an
// error.
func TestEveryResponseIsJSON(t *testing.T) {
	rg := newRig(t, nil)
	var samples []metric.Sample
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
			return aggregateOver(samples)(ctx, req)
		})
	number := rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{
		0, math.Copysign(0, -1), 1, math.MaxFloat64, -math.MaxFloat64, math.MaxFloat64 / 2,
		math.SmallestNonzeroFloat64, 1e-310,
	}))
	check := func(t rapid.TB, query string) {
		t.Helper()
		w := rg.do(request("GET", "/aggregate?"+query, ""))
		if !validJSON(w.Body.Bytes()) || w.Code != http.StatusOK && !strings.Contains(w.Body.String(), `"overflow"`) {
			t.Fatalf("%s of %v: %d %s", query, samples, w.Code, w.Body)
		}
	}
	samples = []metric.Sample{sample(t, "a", received, 0), sample(t, "a", received+1, 1.7e308)}
	check(t, "metric=a&agg=rate&window=100ms") // overflows float64, which random samples rarely do
	functions := strings.Split(manyFunctions(), ",")
	property.Check(t, func(r *rapid.T) {
		samples = nil
		at := received
		for range rapid.IntRange(0, 6).Draw(r, "samples") {
			key := rapid.SampledFrom([]string{"a", `a{host="x"}`, `a{host="\\\"y"}`}).Draw(r, "series")
			at += metric.Timestamp(rapid.SampledFrom([]int{1, 40_000, 1_000_000}).Draw(r, "step"))
			samples = append(samples, sample(t, key, at, number.Draw(r, "value")))
		}
		query := "metric=a&agg=" + strings.Join(rapid.SliceOfNDistinct(rapid.SampledFrom(functions), 1, 5, rapid.ID).
			Draw(r, "agg"), ",") +
			rapid.SampledFrom([]string{
				"", "&window=1ms", "&window=100ms", "&window=1s&fill=null", "&window=100ms&fill=0",
				"&window=100ms&fill=previous",
			}).Draw(r, "window") +
			rapid.SampledFrom([]string{"", "&group_by=host", "&group_by=host&top=1", "&group_by=host&bottom=2"}).
				Draw(r, "groups") +
			rapid.SampledFrom([]string{"", "&metric=a"}).Draw(r, "more")
		check(r, query)
	})
}

// TestTruncatedResponseIsDetectable fails a response after it has started. The client must not mistake it for a
// complete one.
func TestTruncatedResponseIsDetectable(t *testing.T) {
	rg := newRig(t, nil)
	listed := inbound.Listed{Items: make([]string, 10_000)}
	for i := range listed.Items {
		listed.Items[i] = fmt.Sprintf(`cpu{host="%d"}`, i)
	}
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().Return(listed, nil)
	server := httptest.NewServer(rg)
	defer server.Close()
	get := func() ([]byte, error) {
		r := request("GET", server.URL+"/series", "")
		r.RequestURI = ""
		resp, err := server.Client().Do(r.WithContext(t.Context()))
		if err != nil {
			t.Fatal(err)
		}
		defer closeNow(t, resp.Body)
		return io.ReadAll(resp.Body)
	}
	if text, err := get(); err != nil || !validJSON(text) || bytes.Count(text, []byte("cpu")) != len(listed.Items) {
		t.Errorf("a long response: %d bytes, %v", len(text), err)
	}
	listed.Items[len(listed.Items)-1] = "cpu{"
	if text, err := get(); err == nil {
		t.Errorf("a response that failed ended like a good one, after %d bytes", len(text))
	}
}

// doneObserver records request latencies.
type doneObserver struct {
	noObserver
	took chan time.Duration
}

func (o doneObserver) RequestDone(_, _ string, _ int, _ string, _ int64, took time.Duration) {
	o.took <- took
}

func TestUnreadResponsesEndAtDeadline(t *testing.T) {
	var done doneObserver
	observe := func(c *Config) {
		done.took = make(chan time.Duration, 1)
		c.Observer = done
	}
	serve(t, observe, func(t *testing.T, s *served) {
		t.Helper()
		s.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).DoAndReturn(aggregateOver(sparse(t, 1)))
		conn := s.raw(t,
			"GET /aggregate?metric=a&window=1m&fill=0&timeout=2s HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer "+
				token+"\r\n\r\n")
		defer closeNow(t, conn)
		if took := <-done.took; took != 2*time.Second {
			t.Errorf("the request ended after %s, want its timeout of 2s", took)
		}
	})
}
