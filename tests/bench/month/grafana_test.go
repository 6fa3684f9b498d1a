package month

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestDashboardsGetMatchingData(t *testing.T) {
	const dashboard = `{"panels": [{"panels": [{"targets": [
		{"expr": "rate(reads{instance=\"$host\",device=~\"sd.+\"}[$__rate_interval]) / rate(waits[$__rate_interval])",
			"legendFormat": "{{device}}", "instant": true},
		{"expr": "sum by (workload) (memory{namespace=~\"$all\"} * on (pod) group_left (workload) owner)",
			"instant": true},
		{"expr": "histogram_quantile(0.9, sum by (le) (rate(seconds_bucket[5m])))", "instant": true},
		{"expr": "sum(memory)"}, {"expr": "sum( memory )"}
	]}]}]}`
	file := filepath.Join(t.TempDir(), "dashboard.json")
	if err := os.WriteFile(file, []byte(dashboard), 0o600); err != nil {
		t.Fatal(err)
	}
	_, queries, err := FromDashboards(1, 10*time.Minute, []string{file})
	points := []int{2, 4, 1, 40}
	if err != nil || len(queries) != len(points) {
		t.Fatalf("%d queries, %v, want %d", len(queries), err, len(points))
	}
	for i, q := range queries {
		if got, err := q.Expect(t.Context()); err != nil || len(got) != points[i] {
			t.Errorf("%s has %d points, %v, want %d", q.Name, len(got), err, points[i])
		}
	}
}
