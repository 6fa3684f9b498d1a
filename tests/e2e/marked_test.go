package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// TestMarkedSamplesAreNotOverlooked has more parts of histograms than a preview reads at once.
func TestMarkedSamplesAreNotOverlooked(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	write := func(name, kind, fields string) {
		point := `{"startTimeUnixNano":"%[1]d000000000","timeUnixNano":"%[1]d500000000",` + fields + "},"
		do(t, s.client, http.StatusOK, http.MethodPost, "/v1/metrics", fmt.Sprintf(
			`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":%q,%s"dataPoints":[%s]}}]}]}]}`,
			name, kind, strings.TrimRight(s.hours(point, 60, 10), ",\n")), "Content-Type", "application/json")
	}
	write("h", `"exponentialHistogram":{"aggregationTemporality":1,`,
		`"count":5000500,"sum":1,"positive":{"bucketCounts":[`+strings.Repeat("1,10000,", 499)+"1,10000]}")
	write("d", `"sum":{"aggregationTemporality":1,`, `"asDouble":1`)
	write("inf", `"gauge":{`, `"asDouble":"Infinity"`)

	f := func(code int, line, want string) {
		t.Helper()
		if got := s.run(code, line, ""); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got[max(0, len(got)-500):], want)
		}
	}
	f(1, "export h", "--strict=false accepts the loss")
	f(0, "export h --strict=false", "lacks the native histograms of h,")
	f(0, "export d", "lacks the delta intervals of d,")
	f(1, "query h --agg count", "has native histograms")
	f(1, "query h --agg sum --by __temporality__ --window 1d", "histogram_quantile")
	f(0, "query h --agg count --to 2000 -o csv", "count\n0")
	f(0, "query d --agg count --where >5 -o csv", "count\n0")
	query := func(status int, statement, want string) {
		t.Helper()
		got := do(t, s.client, status, http.MethodGet, "/sql?q="+url.QueryEscape(statement), "")
		if !strings.Contains(got.Body, want) {
			t.Errorf("%s: %s, want %s", statement, got.Body, want)
		}
	}
	for _, statement := range []string{
		"SELECT count(*) FROM h", "SELECT median(value) FROM h", "FROM h LIMIT 1", "FROM h ORDER BY time DESC LIMIT 1",
	} {
		query(http.StatusUnprocessableEntity, statement, "histogram_quantile")
	}
	query(http.StatusOK, "DESCRIBE h", "value")
	query(http.StatusOK, "SELECT count(*) AS n FROM h WHERE time < '2000-01-01'", "n\n0")
	query(http.StatusOK, "SELECT count(*) AS n FROM d WHERE value > 5", "n\n0")
	query(http.StatusOK, "SELECT count(*) AS n FROM (FROM inf LIMIT 1)", "n\n0")
	f(1, "export d --strict", "lacks the delta intervals of d,")
	f(1, "export inf --strict -o csv", "non-finite values of inf")
	page := do(t, s.client, http.StatusOK, http.MethodGet, "/samples?metric=d&limit=1", "")
	if got := page.Header.Get("X-RaftMetrics-Omitted"); got != "delta intervals" {
		t.Errorf("a page omits %q, want delta intervals", got)
	}
	f(0, "rm h --yes --to "+(s.today-60).String(), "h has 24 samples")
	f(0, "rm h --yes --tag __temporality__=delta --to "+(s.today-59).String(), "h: 24 samples")
	f(0, "retention set 1d --yes", "d: 1200 samples\n  inf: 1200 samples\n  h: 1152 samples")
}
