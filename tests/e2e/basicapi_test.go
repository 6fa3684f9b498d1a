package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestBasicAPI(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir()))
	write := func(status int, name, at string) string {
		t.Helper()
		sample := fmt.Sprintf(`{"metric_name":%q,"value":1,"timestamp":%q}`, name, at)
		return do(t, c, status, http.MethodPost, "/metrics", sample).Body
	}

	// Times with an offset.
	for _, at := range []string{
		"2025-11-27T11:30+01:00", "2025-11-27T11:30:00+0100", "2025-11-27 10:30:00+00:00", "20251127T113000,0+01",
	} {
		if got := write(http.StatusCreated, "iso", at); !strings.Contains(got, "2025-11-27T10:30:00Z") {
			t.Errorf("%s is stored as %s", at, got)
		}
	}
	for _, at := range []string{"2025-11-27T10:30", "2025-11-27", "now", "1764239400", "2025-13-27T10:30Z"} {
		write(http.StatusBadRequest, "iso", at)
	}

	// The end of filled windows. A minute may begin while the test runs.
	after := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
	windows := func(query string, least, most int) {
		t.Helper()
		body := do(t, c, http.StatusOK, http.MethodGet, "/aggregate?agg=sum&fill=0&metric="+query, "").Body
		if got := strings.Count(body, `"start"`); got < least || got > most {
			t.Errorf("%s: %d windows, want %d to %d", query, got, least, most)
		}
	}
	last := after(-5 * time.Hour)
	write(http.StatusCreated, "ended", last)
	write(http.StatusCreated, "ahead", after(5*time.Minute))
	write(http.StatusCreated, "old", after(-(1000*24-1)*time.Hour))
	windows("ended&window=1h&from=-10h", 11, 11)
	windows("ended&window=1h&from=now-3h", 4, 4)
	windows("ended&window=1h&from=-10h&to=-8h", 3, 3)
	windows("ended&window=1h&from="+last, 1, 1)
	windows("ahead&window=1m&from=-10m", 15, 16)
	windows("old&window=1m&from=-1000d", 60, 61) // Up to now, they would exceed the limit.

	// Points within a microsecond.
	const points = "p value=1 1760000000000000000\np value=1 1760000000000000001\nq value=1 1760000000000000002\n"
	for range 2 { // a retry counts once
		written := do(t, c, http.StatusNoContent, http.MethodPost, "/write", points+"untimed value=1")
		if skipped := written.Header.Get("X-RaftMetrics-Skipped"); skipped != "" {
			t.Errorf("skipped %q, want nothing", skipped)
		}
		sum := do(t, c, http.StatusOK, http.MethodGet, "/aggregate?metric=p&agg=sum", "").Body
		if !strings.Contains(sum, `"sum":2`) {
			t.Errorf("%s, want the sum 2", sum)
		}
	}
}

func TestWideMetricFailsNoCatalog(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir()))
	var lines strings.Builder
	for i := range 1001 {
		fmt.Fprintf(&lines, "sprawl,key%d=1 value=1\n", i)
	}
	do(t, c, http.StatusNoContent, http.MethodPost, "/write", lines.String()+"logins,customer=a value=1")
	for _, catalog := range []string{"SHOW ALL TABLES", "FROM information_schema.columns"} {
		r := do(t, c, http.StatusOK, http.MethodGet, "/sql?q="+url.QueryEscape(catalog), "")
		if !strings.Contains(r.Body, "customer") || !strings.Contains(fmt.Sprint(r.Header), "sprawl") {
			t.Errorf("%s: %v, want the columns of logins and a warning", catalog, r)
		}
	}
	for _, path := range []string{"/sql?q=FROM+sprawl", "/samples?metric=sprawl&format=csv"} {
		if r := do(
			t,
			c,
			http.StatusUnprocessableEntity,
			http.MethodGet,
			path,
			"",
		); !strings.Contains(
			r.Body,
			"sprawl",
		) {
			t.Errorf("%s: %s, want the name of the metric", path, r.Body)
		}
	}
}
