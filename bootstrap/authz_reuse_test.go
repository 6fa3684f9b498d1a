package bootstrap

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestRestrictedTokenReusesOnlyItsOwn has callers who see different series take turns with the same long queries.
func TestRestrictedTokenReusesOnlyItsOwn(t *testing.T) {
	tokens := write(t, `root admin token-of-root
alpha read{team="alpha"} token-of-alpha
others read{team!="alpha"} token-of-others
bravo read{team=~"b.*"} token-of-bravo
carol read{team=~"c.*"} token-of-carol
`)
	sums := map[string]int{"root": 111, "alpha": 1, "others": 110, "bravo": 10, "carol": 100}
	const hours = 72
	end := time.Now().Truncate(time.Hour)
	var lines strings.Builder
	for _, team := range []string{"alpha", "bravo", "carol"} {
		for h := range hours {
			at := end.Add(-time.Duration(h) * time.Hour)
			fmt.Fprintf(&lines, "shared,team=%s load=%d %d\n", team, sums[team], at.UnixNano())
		}
	}
	points := map[string]int{
		"/api/v1/query?query=sum(avg_over_time(shared_load[3d]))&time=" + seconds(end): 1,
		"/api/v1/query_range?query=sum(shared_load)&step=1h&start=" + seconds(end.Add(-hours*time.Hour)) +
			"&end=" + seconds(end): hours,
	}
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "DATA_DIR": t.TempDir(), "SHARDS": "1"})
	send := func(caller, method, path, body string) string {
		status, response := doRequestWith(t, n, "token-of-"+caller, method, path, body)
		if status >= http.StatusMultipleChoices {
			t.Fatalf("%s %s: %d %s", method, path, status, response)
		}
		return response
	}
	err := during(t, n, func() {
		send("root", http.MethodPost, "/write", lines.String())
		send("root", http.MethodPost, "/cluster/flush", "")
		for range 3 {
			for path, count := range points {
				for caller, sum := range sums {
					body := send(caller, http.MethodGet, path, "")
					if strings.Count(body, fmt.Sprintf(`,"%d"]`, sum)) != count {
						t.Errorf("GET %s as %s: %s, want %d times %d", path, caller, body, count, sum)
					}
				}
			}
		}
		// Each caller reuses steps from the second run on, and middles in the third.
		want := fmt.Sprintf("raftmetrics_query_cache_reuses_total %d\n", 3*len(sums))
		if !strings.Contains(send("root", http.MethodGet, "/metrics", ""), want) {
			t.Errorf("/metrics lacks %q", want)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
