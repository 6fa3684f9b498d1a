package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	laneBytes   = 16 << 20
	costlyQuery = "up{a=~`\\pL{990}`,b=~`\\pL{990}`}"
	formatPath  = "/api/v1/format_query"
)

var costlyURL = formatPath + "?query=" + url.QueryEscape(costlyQuery)

func newGatedRig(t *testing.T) (*rig, *admit.Gate) {
	t.Helper()
	gate := admit.NewGate(admit.Limits{Lane: laneBytes, Parked: laneBytes, Read: 384 << 20})
	return newRig(t, func(c *Config) { c.Gate = gate }), gate
}

// expectAfter sends a request in a synctest bubble.
func (rg *rig) expectAfter(t *testing.T, wait time.Duration, status int, r *http.Request) {
	t.Helper()
	began := time.Now()
	if w := rg.do(r); w.Code != status || time.Since(began) != wait {
		t.Errorf("%.80s: %d %.200s after %v, want %d after %v", r.URL, w.Code, w.Body, time.Since(began), status, wait)
	}
}

func TestOnlyHeavyReadsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rg, gate := newGatedRig(t)
		rg.acceptWrites()
		for _, weight := range []int64{100 << 20, laneBytes} {
			_, other := gate.Open(t.Context(), admit.Options{})
			defer other.Close()
			if err := other.Add(weight); err != nil {
				t.Fatal(err)
			}
		}
		const form = "application/x-www-form-urlencoded"
		long := strings.Repeat(" ", 200<<10)
		busy := http.StatusTooManyRequests
		rg.expectAfter(t, QueryTimeoutDefault, busy, request("GET", "/series?match.a=%5CpL%7B990%7D", ""))
		rg.expectAfter(t, time.Second, busy, request("GET", "/series?timeout=1s&match.a=%5CpL%7B990%7D", ""))
		rg.expectAfter(t, time.Second, busy, request("POST", "/sql?timeout=1s", long+"SELECT 1"))
		rg.expectAfter(t, 2*time.Second, http.StatusServiceUnavailable,
			request("POST", formatPath, "query="+url.QueryEscape(costlyQuery)+"&timeout=2", "Content-Type", form))

		rg.expectAfter(t, 0, http.StatusOK, request("GET", formatPath+"?query="+url.QueryEscape(`a{b=~"c.*"}`), ""))
		rg.expectAfter(t, 0, http.StatusCreated, request("POST", "/metrics", long+`{"metric_name":"m","value":1}`))
	})
}

func TestAReadThatHasWaitedGetsItsResponse(t *testing.T) {
	const timeout = 5 * time.Minute
	gate := admit.NewGate(admit.Limits{Lane: laneBytes, Parked: laneBytes})
	serve(t, func(c *Config) { c.Gate, c.QueryTimeout = gate, timeout }, func(t *testing.T, s *served) {
		t.Helper()
		_, other := gate.Open(t.Context(), admit.Options{})
		if err := other.Add(laneBytes); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(timeout-time.Second, other.Close)
		s.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).DoAndReturn(
			func(ctx context.Context, _ inbound.AggregateRequest) (aggregate.Result, error) {
				<-ctx.Done()
				return aggregate.Result{}, ctx.Err()
			})
		began, want := time.Now(), 2*timeout-time.Second
		status, text := s.do(t, "GET", "/aggregate?metric=a&match.b="+url.QueryEscape(`\pL{990}`), "")
		if took := time.Since(began); status != http.StatusGatewayTimeout || took != want {
			t.Errorf("after %s: %d %s; want 504 after %s", took, status, text, want)
		}
	})
}

func TestPatternsOfARequestAreBoundedTogether(t *testing.T) {
	rg, _ := newGatedRig(t)
	repeat := func(name, value string, times int) string {
		return strings.Repeat(name+"="+url.QueryEscape(value)+"&", times)
	}
	const costly = `a=~"\pL{990}"`
	for target, want := range map[string]int{
		"/api/v2/alerts?" + repeat("filter", costly, 300):                                        400,
		"/api/v2/alerts?" + repeat("filter", costly, 5) + repeat("receiver_matchers", costly, 5): 400,
		"/api/v2/alerts/groups?" + repeat("filter", "a=~"+strings.Repeat("x{999}", 9), 1000):     400,
		"/api/v2/silences?" + repeat("filter", costly, 10):                                       400,
		"/api/v2/receivers?" + repeat("receiver_matchers", costly, 10):                           400,
		"/api/v1/series?" + repeat("match[]", costlyQuery, 100):                                  422,

		"/api/v2/alerts?" + repeat("filter", costly, 2):          200,
		"/api/v2/alerts?" + repeat("filter", `a=~"web-.*"`, 300): 200,
	} {
		if w := rg.do(request("GET", target, "")); w.Code != want {
			t.Errorf("%.80s, of %d bytes: %d %.200s, want %d", target, len(target), w.Code, w.Body, want)
		}
	}
}

// stalledClient neither sends nor reads, until the server sets a deadline.
type stalledClient struct {
	http.ResponseWriter
	interrupted chan struct{}
	once        sync.Once
}

func (c *stalledClient) Read([]byte) (int, error) { return c.Write(nil) }

func (c *stalledClient) Write([]byte) (int, error) {
	<-c.interrupted
	return 0, os.ErrDeadlineExceeded
}

func (c *stalledClient) SetWriteDeadline(time.Time) error {
	c.once.Do(func() { close(c.interrupted) })
	return nil
}

func TestStalledClientsGiveWay(t *testing.T) {
	for _, method := range []string{"GET", "POST"} {
		synctest.Test(t, func(t *testing.T) {
			rg, _ := newGatedRig(t)
			stalled := &stalledClient{ResponseWriter: httptest.NewRecorder(), interrupted: make(chan struct{})}
			r := request(method, costlyURL, "", "Content-Type", "application/x-www-form-urlencoded")
			r.Body = io.NopCloser(stalled)
			go rg.ServeHTTP(stalled, r)
			synctest.Wait()
			rg.expectAfter(t, admit.SlowAfter, http.StatusOK, request("GET", costlyURL, ""))
		})
	}
}
