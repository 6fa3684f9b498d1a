package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestFirstEventsOfAHistogramCount expects a zero before a new series, but none where it would lie before the last
// export of a predecessor with the same ID, whose total would then count again.
func TestFirstEventsOfAHistogramCount(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir()))
	now := time.Now().Unix()
	f := func(name string, want float64, exports ...[3]int64) { // each has its start and its age in seconds, and a count
		t.Helper()
		for _, e := range exports {
			point := fmt.Sprintf(`{"startTimeUnixNano":"%d000000000","timeUnixNano":"%d000000000","count":%d,`+
				`"bucketCounts":[%[3]d]}`, now-e[0], now-e[1], e[2])
			body := `{"resourceMetrics":[{"resource":{"attributes":[` +
				`{"key":"service.instance.id","value":{"stringValue":"web-1"}},` +
				`{"key":"telemetry.sdk.name","value":{"stringValue":"opentelemetry"}}]},"scopeMetrics":[{"metrics":[` +
				`{"name":"` + name + `","histogram":{"aggregationTemporality":2,"dataPoints":[` + point + `]}}]}]}]}`
			for range 2 { // with a retry
				do(t, c, http.StatusOK, http.MethodPost, "/v1/metrics", body, "Content-Type", "application/json")
			}
		}
		var got node.Aggregate
		if err := c.Get(t.Context(), "/aggregate", &got, "metric", name+"_count", "agg", "increase"); err != nil {
			t.Fatal(err)
		}
		if increase := *got.Aggregations["increase"]; increase != want {
			t.Errorf("%s grew by %v, want %v", name, increase, want)
		}
	}
	f("new", 5, [3]int64{130, 70, 5}, [3]int64{130, 10, 5})
	f("succeeded", 370, [3]int64{9000, 360, 100_000}, [3]int64{9000, 180, 100_180}, [3]int64{9000, 120, 100_240},
		[3]int64{130, 70, 60}, [3]int64{130, 0, 130})
	f("relayed", 20, [3]int64{120, 120, 100_000}, [3]int64{120, 60, 100_010}, [3]int64{120, 0, 100_020})
}
