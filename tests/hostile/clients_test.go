package hostile

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// batch returns a JSON array of n samples.
func batch(n int, sample func(i int) string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = sample(i)
	}
	return "[" + strings.Join(list, ",") + "]"
}

// TestCostlyPattern queries with patterns that take seconds per series. New series that must also be matched arrive
// meanwhile.
func TestCostlyPattern(t *testing.T) {
	_, c := start(t, "SHARDS=1")
	hosts := func(n int, name string) string {
		return batch(n, func(i int) string {
			return fmt.Sprintf(`{"metric_name":"cpu","value":1,"tags":{"host":"%s-%d"}}`, name, i)
		})
	}
	expect(t, c, http.StatusCreated, "POST", "/metrics", hosts(1, strings.Repeat("x", 100)))
	for _, pattern := range []string{
		"(?:" + strings.Repeat(".?", 490) + "){1000}", // a million states
		"(?:" + strings.Repeat(".?", 9) + "){100}",    // about as many as are allowed
	} {
		done := make(chan struct{})
		go func() {
			defer close(done)
			// any response will do
			_, _ = c.Do(t.Context(), "GET", "/aggregate?metric=cpu&timeout=1s&match.host="+url.QueryEscape(pattern), "")
		}()
		select {
		case <-done:
		case <-time.After(patience / 4): // the attack works
		}
		expect(t, c, http.StatusCreated, "POST", "/metrics", hosts(10, strings.Repeat("y", 200)))
		for running := true; running; {
			select {
			case <-done:
				running = false
			default:
			}
			expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"other","value":1}`)
		}
	}
}

// queriesMemoryMax bounds a node's resident memory under any queries: twice the query memory budget, plus the node
// itself.
const queriesMemoryMax = 1536 << 20

// TestWorstQueries runs ten concurrent queries with the largest allowed results, and ten whose results would be larger.
func TestWorstQueries(t *testing.T) {
	tier.Long(t)
	// On a busy machine the default timeout would cut the responses short.
	p, c := start(t, "QUERY_TIMEOUT=5m")
	const hosts, minutes = 1000, 399 // with ten functions just below the limit on values
	begin := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	expect(t, c, http.StatusCreated, "POST", "/metrics", batch(20_000, func(i int) string {
		return fmt.Sprintf(`{"metric_name":"m","value":%d.5,"timestamp":%q,"tags":{"i":"%d"}}`,
			i, begin.Add(time.Duration(i%minutes)*time.Minute).Format(time.RFC3339), i%hosts)
	}))
	before, err := node.MemoryOf(p.PID())
	if err != nil {
		t.Fatal(err)
	}
	responses := map[int]int{}
	var mu sync.Mutex
	var queries sync.WaitGroup
	for i := range 20 {
		queries.Go(func() {
			window := []string{"1m", "30s"}[i%2]
			status, err := get(
				t.Context(),
				p,
				"/aggregate?metric=m&group_by=i&fill=0&agg=avg,min,max,sum,count,first,last,stddev,increase,rate&window="+window,
			)
			if err != nil {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			responses[status]++
		})
	}
	queries.Wait()
	after, err := node.MemoryOf(p.PID())
	peak := after.Peak
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("responses by status: %v; resident memory: %d MiB before, at most %d MiB",
		responses, before.Resident>>20, peak>>20)
	if peak > queriesMemoryMax || responses[http.StatusOK] == 0 {
		t.Errorf("the queries took %d MiB, want at most %d, and some results", peak>>20, queriesMemoryMax>>20)
	}
	expect(t, c, http.StatusOK, "GET", "/metrics/m", "")
}

// get returns the status of the response, and discards its body.
func get(ctx context.Context, p *node.Process, path string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL+path, http.NoBody)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+node.Token)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, err
}

// TestSeriesOfOneMetric writes one series after another of a metric, as a tag with request ids does, until the metric
// has as many as it may have. Then other metrics are still stored.
func TestSeriesOfOneMetric(t *testing.T) {
	const most, batch = 40_000, 20_000
	_, c := start(t, "SHARDS=1", fmt.Sprintf("SERIES_PER_METRIC_MAX=%d", most))
	write := func(first int) node.Response {
		t.Helper()
		var lines strings.Builder
		for i := range batch {
			fmt.Fprintf(&lines, "requests,id=%d value=1\n", first+i)
		}
		a, err := c.Do(t.Context(), "POST", "/write", lines.String())
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	for first := 0; first < most; first += batch {
		if a := write(first); a.Status == http.StatusUnprocessableEntity {
			t.Fatalf("after %d series: %s, want capacity for %d", first, a.Body, most)
		}
	}
	if a := write(2 * most); a.Status != http.StatusUnprocessableEntity || !strings.Contains(a.Body, "series_limit") {
		t.Errorf("over the limit: %d %s, want 422 series_limit", a.Status, a.Body)
	}
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"of_another_client","value":1}`)
}

// TestSilentUploads announces bodies that never arrive, as large as all memory for bodies.
func TestSilentUploads(t *testing.T) {
	p, c := start(t)
	var uploads crowd
	defer uploads.close()
	for range 9 {
		_, err := uploads.open(t.Context(), addressOf(p),
			request("POST /metrics", "Content-Type: application/json", "Content-Length: 16777216")+"[")
		if err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"m","value":1}`)
	}
}

// TestIdempotencyKeys lets one client use 70,000 keys of a shard.
func TestIdempotencyKeys(t *testing.T) {
	tier.Long(t)
	p, c := start(t, "SHARDS=1")
	const clients, each = 32, 2200
	greedy := p.NewClient(clients)
	defer greedy.Close()
	var sending sync.WaitGroup
	for client := range clients {
		sending.Go(func() {
			for i := range each {
				a, err := greedy.Do(t.Context(), "POST", "/metrics", `{"metric_name":"m","value":1}`, "Idempotency-Key",
					fmt.Sprint(client, "-", i))
				if err != nil || a.Status == http.StatusTooManyRequests {
					return
				}
			}
		})
	}
	sending.Wait()
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"orders","value":1}`, "Idempotency-Key",
		"of another client")
}

// TestAuditTrail looks in the log for who deleted what.
func TestAuditTrail(t *testing.T) {
	p, c := start(t)
	expect(t, c, http.StatusCreated, "POST", "/metrics", `{"metric_name":"payroll","value":1}`)
	expect(t, c, http.StatusNoContent, "DELETE", "/metrics/payroll", "")
	expect(t, c, http.StatusOK, "PUT", "/cluster/retention", `{"default":"1h","rules":[]}`)
	for line := range strings.Lines(p.Log()) {
		if strings.Contains(line, `"caller":`) && strings.Contains(line, "payroll") {
			return
		}
	}
	t.Errorf("the log does not say who deleted payroll:\n%s", p.Log())
}
