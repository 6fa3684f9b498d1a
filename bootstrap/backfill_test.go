package bootstrap

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestBackfill backfills two rules, one of which reads the other, and compares the result with their expressions at
// each time. A series ends in between, and begins again.
func TestBackfill(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "2"})
	err := during(t, n, func() {
		end := time.Now().Add(-time.Hour).Truncate(time.Minute)
		begin := end.Add(-4 * time.Hour)
		var lines strings.Builder
		for at := begin; !at.After(end); at = at.Add(15 * time.Second) {
			for host := range 3 {
				if since := at.Sub(begin); host > 0 || since < time.Hour || since > 3*time.Hour {
					fmt.Fprintf(&lines, "load,host=h%d value=%d %d\n", host, random.IntN(1000), at.UnixNano())
				}
			}
		}
		doRequest(t, n, http.MethodGet, "/cluster", "") // waits until it accepts long bodies
		if status, body := doRequest(t, n, http.MethodPost, "/write", lines.String()); status != done {
			t.Fatalf("%d %s", status, body)
		}
		const file = `groups: [{name: web, interval: 30s, query_offset: 10s, rules: [
			{record: "load:avg", expr: "avg_over_time(load[2m])", labels: {of: past}}, {record: "load:sum", expr: "sum(load:avg) by (of)"}]}]`
		if status, body := doRequest(t, n, http.MethodPut, "/rules/a", file); status != created {
			t.Fatalf("%d %s", status, body)
		}
		from := "from=" + url.QueryEscape(begin.Format(time.RFC3339)) + "&to=" +
			url.QueryEscape(end.Format(time.RFC3339))
		evaluate := func(more string) (int, string) {
			return doRequest(t, n, http.MethodPost, "/rules/a/evaluate?"+from+more, "")
		}
		status, body := evaluate("")
		if status != ok || !strings.Contains(body, `"complete":true`) {
			t.Fatalf("%d %s", status, body)
		}
		if status, again := evaluate(""); status != ok || again != body {
			t.Errorf("again: %d %s, want %s", status, again, body)
		}
		// The results are timestamped 10 s before the evaluations.
		at := timeOfFirst(t, n, "load:sum", begin)
		compared := 0
		for ; at.Before(end); at = at.Add(30 * time.Second) {
			for recorded, expression := range map[string]string{
				"load:avg": `label_replace(avg_over_time(load[2m]), "of", "past", "", "")`,
				"load:sum": `sum(label_replace(avg_over_time(load[2m]), "of", "past", "", "")) by (of)`,
			} {
				got, want := valuesAt(t, n, recorded, at), valuesAt(t, n, expression, at)
				if got != want || want == "" {
					t.Fatalf("%s at %s is %s, want %s", recorded, at, got, want)
				}
				compared++
			}
		}
		if compared < 900 {
			t.Errorf("compared %d results", compared)
		}
		if status, body := doRequest(t, n, http.MethodPost, "/write",
			fmt.Sprintf("load:sum value=7 %d\n", begin.Add(time.Second+time.Millisecond).UnixNano())); status != done {
			t.Fatalf("%d %s", status, body)
		}
		if status, body := evaluate(""); status != http.StatusConflict || !strings.Contains(body, `"samples":1`) {
			t.Errorf("a sample of somebody else: %d %s", status, body)
		}
		if status, body := evaluate("&overwrite=1"); status != ok {
			t.Errorf("confirmed: %d %s", status, body)
		}
		if status, body := doRequest(t, n, http.MethodPost, "/rules/b/evaluate?"+from, ""); status != unknown {
			t.Errorf("no file: %d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

func timeOfFirst(t *testing.T, n *Node, name string, from time.Time) time.Time {
	t.Helper()
	status, body := doRequest(t, n, http.MethodGet,
		"/samples?metric="+url.QueryEscape(name)+"&limit=1&from="+url.QueryEscape(from.Format(time.RFC3339)), "")
	var first struct{ Timestamp time.Time }
	if err := json.Unmarshal([]byte(body), &first); status != ok || err != nil {
		t.Fatalf("%d %s, %v", status, body, err)
	}
	return first.Timestamp
}

// valuesAt returns the labels, without the name, and the values of an expression.
func valuesAt(t *testing.T, n *Node, expression string, at time.Time) string {
	t.Helper()
	query := url.Values{"query": {`label_replace(` + expression + `, "__name__", "", "", "")`}, "time": {
		strconv.FormatFloat(float64(at.UnixMilli())/1000, 'f', 3, 64),
	}}
	status, body := doRequest(t, n, http.MethodGet, "/api/v1/query?"+query.Encode(), "")
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if err := json.Unmarshal([]byte(body), &response); status != ok || err != nil {
		t.Fatalf("%d %s, %v", status, body, err)
	}
	lines := make([]string, len(response.Data.Result))
	for i, r := range response.Data.Result {
		lines[i] = fmt.Sprint(r.Metric, r.Value[1])
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}
