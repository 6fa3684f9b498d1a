package hostile

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// TestPromQLMemory runs short PromQL queries, each of which once took gigabytes or exhausted the machine's memory.
func TestPromQLMemory(t *testing.T) {
	p, c := start(t)
	begin := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	for host := range 10 {
		expect(t, c, http.StatusCreated, "POST", "/metrics", batch(5000, func(i int) string {
			return fmt.Sprintf(`{"metric_name":"m","value":%d.%d,"timestamp":%q,"tags":{"host":"%d"}}`,
				i, host, begin.Add(time.Duration(i)*time.Second).Format(time.RFC3339), host)
		}))
	}
	repeated := "(?:" + strings.Repeat(".?", 490) + "){1000}"
	joined := `m{host="1"}`
	for range 40 {
		joined = `label_join(` + joined + `,"host","","host","host")`
	}
	for name, query := range map[string]string{
		"steps of a subquery":     "max_over_time(vector(1)[100000h:1ms])",
		"fewer steps":             "max_over_time(vector(1)[6h:1ms])",
		"patterns":                "m{" + strings.Repeat(`host=~"`+repeated+`",`, 60) + "}",
		"pattern of a function":   `label_replace(m,"a","$1","host","` + repeated + `")`,
		"Unicode classes":         "m{" + strings.Repeat(`host=~"`+strings.Repeat(`\\pL`, 300)+`",`, 200) + "}",
		"labels that double":      joined,
		"a series for each value": `count_values("value",m)`,
	} {
		began := time.Now()
		form := fmt.Sprintf("start=%d&end=%d&step=1&query=%s", begin.Unix(), begin.Unix()+5000, url.QueryEscape(query))
		a, err := c.Do(t.Context(), "POST", "/api/v1/query_range", form, "Content-Type",
			"application/x-www-form-urlencoded")
		memory, memoryErr := node.MemoryOf(p.PID())
		peak := memory.Peak
		want := 4
		if strings.HasPrefix(query, "count_values") {
			want = 2 // Its result is small, and slices of time bound what the engine allocates for it.
		}
		if err != nil || memoryErr != nil || a.Status/100 != want || peak > queriesMemoryMax {
			t.Errorf("%s: %d %.200s, %v; the node took %d MiB, want at most %d and the status %dxx: %v",
				name, a.Status, a.Body, err, peak>>20, queriesMemoryMax>>20, want, memoryErr)
		}
		t.Logf("%s: %d %.150s after %v, %d MiB", name, a.Status, a.Body,
			time.Since(began).Round(time.Millisecond), peak>>20)
	}
	expect(t, c, http.StatusOK, "GET", fmt.Sprintf("/api/v1/query?time=%d&query=%s", begin.Unix()+100,
		url.QueryEscape(`label_replace(m,"a","$1","host","(.*)")`)), "")
}
