package cluster

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestEndedSeries replaces all pods every day, in shards that have room for little more than one day, and lets some
// earlier pods return. Meanwhile nodes flush, are killed and lose their disks, and samples are deleted and expire.
// Every node must have every sample in its own series.
func TestEndedSeries(t *testing.T) {
	t.Parallel()
	const days, pods, returning = 12, 160, 40
	f := form(t, 2, "SERIES_PER_SHARD_MAX=50")
	c := churn{t: t, fleet: f, first: time.Now().UTC().Truncate(time.Second).AddDate(0, 0, -days).
		Add(12 * time.Hour), days: map[int][]int{}}
	for day := range days {
		var written []int
		for pod := range pods {
			written = append(written, day*pods+pod)
		}
		for pod := 0; day >= 3 && pod < returning; pod++ {
			written = append(written, (day-3)*pods+pod)
		}
		c.write(f.Nodes[day%3], day, written)
		switch day {
		case 1, 4, 8:
			flush(t, f)
		case 2, 6, 9: // The replicas now differ in what they have flushed and evicted.
			n := f.Nodes[day%4%3]
			if day == 6 {
				_, err := n.Stop(t.Context())
				must(t, err)
			} else {
				n.Kill()
			}
			if day == 9 {
				must(t, n.Wipe())
			}
			must(t, n.Restart(t.Context()))
			awaitWhole(t, f)
		case 5: // Pods of day 0 that returned on day 3 keep their first sample.
			c.do(f.Nodes[0], http.StatusNoContent, http.MethodDelete,
				"/metrics/up?from="+c.time(3)+"&to="+c.time(3), "")
			c.forget(func(d int) bool { return d == 3 })
			c.check("after the deletion")
		case 10:
			c.do(f.Nodes[1], http.StatusOK, http.MethodPut, "/cluster/retention",
				`{"default":"`+strconv.Itoa(days-2)+`d"}`)
			c.forget(func(d int) bool { return d < 2 })
		}
	}
	c.check("before the last flush")
	flush(t, f)
	c.write(f.Nodes[0], days-1, []int{0, 2 * pods, 4 * pods})
	c.check("at the end")
	verify(t, f.Nodes[0])
}

// churn is the samples of TestEndedSeries. The value of a sample is the number of its pod.
type churn struct {
	t     *testing.T
	fleet *fleet.Fleet
	first time.Time
	days  map[int][]int // by pod: those on which it has a sample
}

func (c *churn) time(day int) string { return c.first.AddDate(0, 0, day).Format(time.RFC3339) }

func (c *churn) do(n *fleet.Node, status int, method, path, body string) {
	c.t.Helper()
	if a, err := n.Client.Do(c.t.Context(), method, path, body); err != nil || a.Status != status {
		c.t.Fatalf("%s %s through %s: %d %v %s, want %d", method, path, n.Name, a.Status, err, a.Body, status)
	}
}

func (c *churn) write(n *fleet.Node, day int, pods []int) {
	c.t.Helper()
	var batch []string
	for _, pod := range pods {
		batch = append(batch,
			fmt.Sprintf(`{"metric_name":"up","value":%d,"timestamp":%q,"tags":{"pod":"%d"}}`, pod, c.time(day), pod))
		c.days[pod] = append(c.days[pod], day)
	}
	c.do(n, http.StatusCreated, http.MethodPost, "/metrics", "["+strings.Join(batch, ",")+"]")
}

func (c *churn) forget(gone func(day int) bool) {
	for pod, days := range c.days {
		c.days[pod] = slices.DeleteFunc(days, gone)
		if len(c.days[pod]) == 0 {
			delete(c.days, pod)
		}
	}
}

func (c *churn) check(when string) {
	c.t.Helper()
	want := map[string][3]float64{}
	for pod, days := range c.days {
		want[strconv.Itoa(pod)] = [3]float64{float64(len(days)), float64(pod), float64(pod)}
	}
	for _, n := range c.fleet.Nodes {
		var result struct {
			Groups []struct {
				Tags         map[string]string `json:"tags"`
				Aggregations node.Aggregations `json:"aggregations"`
			} `json:"groups"`
		}
		must(c.t, n.Client.Get(c.t.Context(), "/aggregate", &result, "metric", "up", "group_by", "pod", "agg",
			"count,min,max"))
		got := map[string][3]float64{}
		for _, g := range result.Groups {
			got[g.Tags["pod"]] = [3]float64{*g.Aggregations["count"], *g.Aggregations["min"], *g.Aggregations["max"]}
		}
		if !maps.Equal(got, want) {
			c.t.Fatalf("%s: %s has count, min and max by pod %v, want %v", when, n.Name, got, want)
		}
	}
}
