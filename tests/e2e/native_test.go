package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
)

// TestNativeExportRestoresEverything deletes all kinds of samples from the archive and the shards, and imports them.
func TestNativeExportRestoresEverything(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	write := func(name, kind, fields string) {
		point := `{"startTimeUnixNano":"%[1]d000000000","timeUnixNano":"%[1]d500000000",` + fields + "},"
		do(t, s.client, http.StatusOK, http.MethodPost, "/v1/metrics", fmt.Sprintf(
			`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":%q,%s"dataPoints":[%s]}}]}]}]}`,
			name, kind, strings.TrimRight(s.hours(point, 4, 0), ",\n")), "Content-Type", "application/json")
	}
	writeDeltas := func(counts ...string) {
		for _, n := range counts { // in the same milliseconds
			write("d", `"sum":{"aggregationTemporality":1,`, `"asDouble":`+n)
			write("h", `"exponentialHistogram":{"aggregationTemporality":1,`,
				`"count":`+n+`,"sum":1,"positive":{"bucketCounts":[`+n+`]},`+
					`"exemplars":[{"timeUnixNano":"%[1]d000000000","asDouble":7}]`)
		}
	}
	writeDeltas("1", "2000000000")
	write("g", `"gauge":{`, `"asDouble":"Infinity"`)
	s.run(0, "import - --metric m", "time,value\n"+strings.Repeat(s.hours("%d,1", 4, 0), 2))
	results := func() string {
		all := []string{do(t, s.client, http.StatusOK, http.MethodGet, "/api/v1/query_exemplars?query=h", "").Body}
		for _, expr := range []string{"d[9d]", "rate(d[90m])", "h[9d]", "g[9d]", "count_over_time(m[9d])"} {
			query := url.Values{"query": {expr}, "time": {s.today.Start().String()}}
			all = append(all, do(t, s.client, http.StatusOK, http.MethodGet, "/api/v1/query?"+query.Encode(), "").Body)
		}
		return strings.Join(all, "")
	}
	f := func(code int, line, stdin, want string) {
		t.Helper()
		if got := s.run(code, line, stdin); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
	before := results()
	if strings.Contains(before, "[]") {
		t.Fatalf("a result is empty: %s", before)
	}
	s.run(0, "archive set URL --after 1d --keep-local 2d", "")
	s.awaitDrop(2)
	s.run(0, "export --all -o native > all", "")
	all, err := os.ReadFile(s.path("all"))
	s.check(err)
	for _, name := range []string{"h", "d", "g", "m"} {
		s.run(0, "export "+name+" -o native > "+name, "")
		f(0, "import "+name, "", "stored 0 of")
		s.run(0, "rm --yes "+name, "")
	}
	s.check(os.WriteFile(s.path("cut"), all[:len(all)-1], 0o600))
	f(2, "import cut", "", "incomplete")
	f(0, "import m --dry-run", "", "would store 48 of 192")
	f(1, "import m", "", "stored 48 of 192")
	f(1, "import m", "", "archive reopen "+(s.today-4).String())
	s.run(0, "archive reopen DAY", "")
	writeDeltas("2000000000") // A retry, which is now the first of its millisecond.
	f(0, "import h d g m", "", "of __exemplars__, __metadata__, d, g, h and 1 more")
	f(0, "import -", string(all), "stored 0 of")
	writeDeltas("1", "2000000000") // retries
	if got := results(); got != before {
		t.Errorf("after the import: %s\nwant %s", got, before)
	}
	do(t, s.client, http.StatusNoContent, http.MethodPost, "/write?precision=s", s.hours("m value=5 %d", 1, 0))
	f(1, "import m", "", "not stored: 48 samples at whose times the server has other values")
	if got := s.count("m&where=value>1"); got != "24" {
		t.Errorf("%s corrections are left, want 24", got)
	}
}

// TestNativeImportOfEndedSeries imports four times as many series as the limit, whose names are not in time order.
func TestNativeImportOfEndedSeries(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var lines strings.Builder
	for i := range 400 {
		fmt.Fprintf(&lines, "m,pod=%d value=1 %d\n", i, int64(s.today-1)*86400-int64(i%10)*86400)
	}
	do(t, s.client, http.StatusNoContent, http.MethodPost, "/write?precision=s", lines.String())
	s.run(0, "export m -o native > FILE", "")
	s.start("other", "SERIES_PER_SHARD_MAX=50")
	if out := s.run(0, "import FILE", ""); s.count("m") != "400" || !strings.Contains(out, "stored 400 samples") {
		t.Errorf("%s samples, want 400: %s", s.count("m"), out)
	}
}

func TestRestoreOfSamplesOnlyRunsNoRules(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.write(1, 0)
	s.check(os.WriteFile(s.path("r.yml"), []byte("groups: [{name: g, rules: [{record: x, expr: 2*m}]}]"), 0o600))
	s.run(0, "rules set r r.yml", "")
	s.run(0, "backup create BACKUP", "")
	s.run(0, "backup restore BACKUP --data-dir DIR --samples-only", "")
	s.start("DIR")
	do(t, s.client, http.StatusNotFound, http.MethodGet, "/rules/r", "")
	if got := s.count("m"); got != "24" {
		t.Errorf("%s samples, want 24", got)
	}
}
