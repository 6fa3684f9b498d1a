package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestFirstPermanentErrorWins queries several metrics that fail after different delays. The response must be the first
// permanent error, however long the others take, and later metrics must be canceled.
func TestFirstPermanentErrorWins(t *testing.T) {
	missing := func(name string) error { return fault.New(fault.NotFound, "metric_not_found", name+" has no series") }
	busy := fault.New(fault.Unavailable, "no_leader", "no leader")
	fails := map[string]struct {
		after time.Duration
		err   error
	}{
		"slow": {after: time.Second}, "quick": {}, "busy": {err: busy}, "endless": {after: time.Hour},
		"missing": {err: missing("missing")}, "lost": {after: time.Second, err: missing("lost")},
	}
	f := func(metrics string, status int, text string, most time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			rg := newRig(t, nil)
			rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
				func(ctx context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
					how := fails[req.Query.Metric().String()]
					select {
					case <-time.After(how.after):
						return aggregate.Result{}, how.err
					case <-ctx.Done():
						return aggregate.Result{}, ctx.Err()
					}
				})
			begin := time.Now()
			w := rg.do(request("GET", "/aggregate?metric="+strings.ReplaceAll(metrics, ",", "&metric="), ""))
			if w.Code != status || !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s: response %d %s, want %d with %q", metrics, w.Code, w.Body, status, text)
			}
			if took := time.Since(begin); took > most {
				t.Errorf("%s: the response took %v, want at most %v", metrics, took, most)
			}
		})
	}
	f("quick,slow,missing,endless", http.StatusNotFound, "missing has no series", time.Second)
	f("missing,endless,endless,endless,endless", http.StatusNotFound, "missing has no series", 0)
	f("lost,missing", http.StatusNotFound, "lost has no series", time.Second)
	f("missing,lost", http.StatusNotFound, "missing has no series", 0)
	f("busy,slow,missing,lost", http.StatusNotFound, "missing has no series", time.Second)
	f("slow,quick,busy", http.StatusServiceUnavailable, "no_leader", time.Second)
}
