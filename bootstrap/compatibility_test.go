package bootstrap

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestRequestsOfOtherPrograms sends requests that Prometheus and Alertmanager accept.
func TestRequestsOfOtherPrograms(t *testing.T) {
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "2", "QUERY_LOOKBACK": "1h"})
	f := func(method, path, body, want string) string {
		t.Helper()
		status, text := doRequest(t, n, method, path, body)
		if status >= http.StatusMultipleChoices || !strings.Contains(text, want) {
			t.Errorf("%s %.80s: %d %.300s, want %s", method, path, status, text, want)
		}
		return text
	}
	series := 110_000
	if testing.Short() { // with the race detector, listing that many would time out
		series = 13_000
	}
	var hosts, lines []string
	for i := range series {
		hosts = append(hosts, fmt.Sprintf("web-%d.lan", i))
		lines = append(lines, fmt.Sprintf("m%d,job=a,host=%s:80 value=1 %d",
			min(i, 1), hosts[i], time.Now().Add(-30*time.Minute).UnixNano()))
	}
	variable := "(" + strings.Join(hosts[:12_000], "|") + "):80"
	if err := during(t, n, func() {
		for batch := range slices.Chunk(lines, 10_000) {
			f("POST", "/write", strings.Join(batch, "\n"), "")
		}
		f("GET", "//api/v1/query?query="+url.QueryEscape(`count(m1{host=~"`+variable+`"})`), "", `"11999"`)
		f("GET", "/prometheus//api/v1/labels?match[]="+url.QueryEscape(`{host=~"`+variable+`"}`), "", `"job"`)
		f("GET", "/series/top?by=value&key=job", "", fmt.Sprintf(`{"series":%d,"value":"a"}`, series))
		for _, selector := range []string{`{job="a"}`, `{__name__=~"m.*"}`} {
			text := f("GET", "/api/v1/series?match[]="+url.QueryEscape(selector), "", "")
			if got := strings.Count(text, "__name__"); got != series || strings.Contains(text, "warnings") {
				t.Errorf("%s lists %d series, want %d without a warning", selector, got, series)
			}
		}
		for _, at := range []string{"T00:00:00.000123", "T01:00:00.000+0100", " 00:00:00", "T00:00Z", "T00:00", ""} {
			id := f("POST", "/api/v2/silences", `{"createdBy":"a","comment":"b","startsAt":"2100-01-02`+at+
				`","endsAt":"2101-01-01","matchers":[{"name":"a","value":"b","isRegex":false}]}`, "silenceID")
			f("GET", "/api/v2/silence/"+strings.Trim(strings.TrimPrefix(id, `{"silenceID":`), "\"}\n"), "",
				"2100-01-02T00:00:00.000Z")
		}
	}); err != nil {
		t.Fatal(err)
	}
}

func TestSettingsWithoutEffectAreReported(t *testing.T) {
	folder := t.TempDir()
	for name, content := range map[string]string{
		"prometheus.yml": "storage: {tsdb: {retention: {time: 1d}}}\nrule_files: [slo.yml, one.yml]\n" +
			"scrape_configs: [{job_name: a, basic_auth: {username: a, password: 'hunter2${A}'}}]",
		"slo.yml": "groups: []\n---\n---\ngroups: []\n",
		"one.yml": "---\ngroups: []\n---\n",
		"alertmanager.yml": "route: {receiver: a}\n" +
			"receivers: [{name: a}, {name: b, pagerduty_configs: [{routing_key: 'hunter2${KEY}'}]}]",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n, log := logged(t, map[string]string{
		"STORAGE": "memory", "PROMETHEUS_CONFIG": filepath.Join(folder, "prometheus.yml"),
		"ALERTMANAGER_CONFIG": filepath.Join(folder, "alertmanager.yml"),
	})
	if err := during(t, n, func() {
		log.await(t, "line 2: routing_key is used literally")
		got := n.findIgnoredConfig() + n.routes.FindPlaceholders()
		for part, want := range map[string]bool{
			"RETENTION_SIZE": true, "slo.yml: line 4": true, "line 3: password": true,
			"one.yml": false, "hunter2": false,
		} {
			if strings.Contains(got, part) != want {
				t.Errorf("%s contains %s: %v, want %v", got, part, !want, want)
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
}
