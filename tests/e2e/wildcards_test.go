package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestValuesMeantAsPatternsAreRejected(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	c := connect(t, p)
	do(t, c, http.StatusNoContent, http.MethodPost, "/write", `calls,status=200,city=Paris value=1
calls,status=500,city=Paris value=1
proxied,status=2xx,city=Paris\,TX value=1
proxied,status=5xx,city=Paris value=1`)
	f := func(status int, path, want string) {
		t.Helper()
		if r := do(t, c, status, http.MethodGet, path, ""); !strings.Contains(r.Body, want) {
			t.Errorf("%s: %s, want %q", path, r.Body, want)
		}
	}
	const rejected, accepted, advice = http.StatusBadRequest, http.StatusOK, "write status=~5.."
	inPromQL := func(format, name string) string { return "query=" + url.QueryEscape(fmt.Sprintf(format, name)) }
	const share = `aggregate(%s[5m], "share", "where=status=5xx")`
	chart := fmt.Sprintf("&start=%d&end=%d&step=420", time.Now().Unix()-3600, time.Now().Unix()+300)
	for name, status := range map[string]int{"calls": rejected, "proxied": accepted} {
		want := map[int]string{rejected: advice}[status]
		f(status, "/aggregate?agg=share&where=status=5xx&metric="+name, want)
		f(status, "/aggregate?not.status=5xx&metric="+name, strings.Replace(want, "=~", "!~", 1))
		f(status, "/metrics/"+name+"?tag.status=5xx", want)
		f(status, "/series?match.status=5xx&metric="+name, want)
		f(status, "/samples?tag.status=5xx&metric="+name, want)
		f(status, "/samples?tag.status=5xx&limit=5&metric="+name, want)
		f(status, "/api/v1/query?"+inPromQL(share, name), want)
		f(status, "/api/v1/query_range?"+inPromQL(share, name)+chart, want)
		f(status, "/sql?q="+url.QueryEscape(
			`FROM aggregate('`+name+`', agg := 'share', "where" := 'status=5xx')`), want)
		f(accepted, "/api/v1/query?"+inPromQL(`aggregate(%s{status="5xx"}[5m], "count")`, name), "")
	}
	f(accepted, "/aggregate?metric=calls&agg=share&where=status=~5..", `"share":0.5`)
	f(accepted, "/aggregate?metric=calls&agg=share&where=status=~5x[x]", `"share":0}`)

	command := func(wantCode int, want string, args ...string) {
		t.Helper()
		if code, out, errs := runClient(t, p, args...); code != wantCode || !strings.Contains(out+errs, want) {
			t.Errorf("%q: exit code %d, %s%s, want %d and %q", args, code, out, errs, wantCode, want)
		}
	}
	command(2, advice, "query", "calls", "--tag", "status=5xx")
	command(2, advice, "export", "calls", "--tag", "status=5xx", "-o", "openmetrics")
	command(0, "Paris,TX", "export", "--all", "--tag", "city=Paris,TX")
	command(0, "nothing was deleted", "rm", "calls", "--tag", "status=5xx")
	table := t.TempDir() + "/calls.csv"
	writeRoutingFile(t, table, fmt.Sprintf("time,calls\n%s,7\n", time.Now().UTC().Format(time.RFC3339)))
	command(0, "", "import", table, "--tag", "status=500,502", "--tag", "city=Paris")
	f(accepted, "/aggregate?metric=calls&agg=sum&tag.status=500,502", `"sum":7`)
}

// TestRuleWithAClassIsNamed saves a rule before its metric exists, when nothing can show the mistake.
func TestRuleWithAClassIsNamed(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, t.TempDir()))
	const file = `groups: [{name: g, interval: 1s, rules: [` +
		`{record: errors, expr: 'aggregate(calls[5m], "share", "where=status=5xx")'}]}]`
	do(t, c, http.StatusCreated, http.MethodPut, "/rules/early", file)
	do(t, c, http.StatusNoContent, http.MethodPost, "/write", "calls,status=200 value=1")
	if r := do(t, c, http.StatusBadRequest, http.MethodPut, "/rules/late", file); !strings.Contains(r.Body, "=~5..") {
		t.Errorf("a class among codes: %s, want the pattern", r.Body)
	}

	do(t, c, http.StatusNoContent, http.MethodPost, "/write", "calls,status=500 value=1")
	// A change of the rules spares the wait for their next check.
	do(t, c, http.StatusOK, http.MethodPut, "/rules/early", strings.Replace(file, "errors", "failures", 1))
	awaitResponse(t, c, "/health", "failures (g in api/early): status=5xx matches no series")
	awaitResponse(t, c, "/api/v1/rules", `"health":"ok","warning":"status=5xx matches no series`)
	awaitResponse(t, c, "/metrics/failures", `"value":0`)
}
