package target_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// TestEachTargetIsShownOnce merges the reports of two nodes, one of which has just taken over a target.
func TestEachTargetIsShownOnce(t *testing.T) {
	of := func(node, job, instance string, scraped int64) target.Status {
		return target.Status{
			Job: job, URL: "http://x/metrics", Labels: map[string]string{"instance": instance}, Node: node,
			LastScrape: time.Unix(scraped, 0),
		}
	}
	dropped := func(address string) target.Dropped {
		return target.Dropped{Job: "a", Discovered: map[string]string{"__address__": address}}
	}
	got := target.Merge(
		target.Report{
			Active:  []target.Status{of("n1", "b", "2", 5), of("n1", "b", "1", 5), of("n1", "a", "1", 5)},
			Dropped: []target.Dropped{dropped("y"), dropped("x")}, DroppedCount: map[string]int{"a": 2},
		},
		target.Report{
			Active: []target.Status{of("n2", "b", "1", 9)}, Dropped: []target.Dropped{dropped("x")},
			DroppedCount: map[string]int{"a": 1, "b": 0},
		},
	)
	want := target.Report{
		Active:  []target.Status{of("n1", "a", "1", 5), of("n2", "b", "1", 9), of("n1", "b", "2", 5)},
		Dropped: []target.Dropped{dropped("x"), dropped("y")}, DroppedCount: map[string]int{"a": 2, "b": 0},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// BenchmarkMergeDroppedPods merges the reports of three nodes that each drop the same 10,000 pods.
func BenchmarkMergeDroppedPods(b *testing.B) {
	var report target.Report
	for pod := range 10_000 {
		labels := map[string]string{}
		for i := range 30 {
			labels[fmt.Sprint("__meta_kubernetes_pod_label_", i)] = strconv.Itoa(pod * 7919 % 10_000)
		}
		report.Dropped = append(report.Dropped, target.Dropped{Job: "pods", Discovered: labels})
	}
	for b.Loop() {
		target.Merge(report, report, report)
	}
}
