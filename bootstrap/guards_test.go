package bootstrap

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// inMemory calls use with a function that checks the status and a part of a node's response.
func inMemory(t *testing.T, use func(n *Node, expect func(method, path, body string, status int, part string))) {
	t.Helper()
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1"})
	err := during(t, n, func() {
		use(n, func(method, path, body string, status int, part string) {
			t.Helper()
			if got, text := doRequest(t, n, method, path, body); got != status || !strings.Contains(text, part) {
				t.Errorf("%s %s %.150q: %d %.400s, want %d with %q", method, path, body, got, text, status, part)
			}
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRulesThatCouldNeverBeEvaluated(t *testing.T) {
	inMemory(t, func(_ *Node, expect func(string, string, string, int, string)) {
		f := func(group, rule string, status int, part string) {
			t.Helper()
			expect(http.MethodPut, "/rules/r", fmt.Sprintf("groups: [{name: %q, rules: [{%s}]}]", group, rule),
				status, part)
		}
		const bad = http.StatusBadRequest
		// A short request comes first: a starting node responds without reading the body, which breaks a long upload.
		f("g", "alert: A, expr: 'up[5m]'", bad, "vector")
		f("g", "alert: A, expr: '"+strings.Repeat("1+", 100_000)+"1'", bad, "more than 1000 operators")
		f("g", `alert: A, expr: 'up{a=~"`+strings.Repeat("a.", 6000)+`"}'`, bad, "pattern")
		f("g", "record: __rules__, expr: up", bad, "the cluster's own state")
		f("g", `record: r, expr: up, labels: {"a\nb": c}`, bad, "control characters")
		f("g", "alert: A, expr: up, annotations: {a: '"+strings.Repeat("{{if 1}}", 20_000)+"'}", bad, "actions")
		f("a\x1bb", "alert: A, expr: up", bad, "control characters")
		f("g", "alert: A, expr: '"+strings.Repeat("1+", 900)+"1'", created, "")
	})
}

func TestRetentionPatternsThatWouldKeepNothing(t *testing.T) {
	inMemory(t, func(_ *Node, expect func(string, string, string, int, string)) {
		policy := func(pattern string) string {
			return fmt.Sprintf(`{"default":"1y","rules":[{"metric":%q,"keep":"5y"}]}`, pattern)
		}
		const path = "/cluster/retention"
		expect(http.MethodPut, path, policy("late_.*"), ok, `"keep":"1825d"`)
		old := time.Now().AddDate(0, -2, 0).Unix()
		lines := fmt.Sprintf("billing_a,job=billing value=1 %[1]d\nbilling_b value=1 %[1]d\n"+
			"http.requests value=1 %[1]d\nlate_a value=1", old)
		expect(http.MethodPost, "/write?precision=s", lines, done, "")
		for pattern, form := range map[string]string{
			"billing_.*": `\"billing_*\"`, "^billing": `\"billing*\"`, "billing_(a|b)": "billing_a, billing_b",
			`{job="billing"}`: "each: billing_a\"", `{__name__=~"billing_.*"}`: "billing_a, billing_b",
		} {
			expect(http.MethodPut, path, policy(pattern), http.StatusBadRequest, form)
			expect(http.MethodPost, path+"/preview", policy(pattern), http.StatusBadRequest, form)
		}
		for _, pattern := range []string{"late_.*", "http.*", "billing_a_*", "future_.*", "("} {
			// The first one is in force.
			expect(http.MethodPut, path, policy(pattern), ok, "")
		}
		const shorter = `{"default":"1d","rules":[{"metric":"billing_*","keep":"0"},{"metric":"typo*","keep":"0"}]}`
		expect(http.MethodPost, path+"/preview", shorter, ok,
			`"metrics":[{"name":"http.requests","samples":1}]}],"unmatched_rules":["typo*"]`)
	})
}

func TestDevelopmentTokenIsRejectedThroughAProxy(t *testing.T) {
	inMemory(t, func(n *Node, expect func(string, string, string, int, string)) {
		expect(http.MethodGet, "/series", "", http.StatusOK, "") // This waits for the start.
		n.tokens.AddAdmin("own", "a-token-of-the-operator")
		f := func(token, header string, want int) {
			t.Helper()
			r := httptest.NewRequest(http.MethodGet, "http://localhost/series", http.NoBody)
			r.Header.Set("Authorization", "Bearer "+token)
			r.Header.Set(header, "192.0.2.1")
			w := httptest.NewRecorder()
			n.server.ServeHTTP(w, r)
			namesRemedy := strings.Contains(w.Body.String(), "AUTH_TOKEN of your own")
			if w.Code != want || namesRemedy != (want == http.StatusForbidden) {
				t.Errorf("token %s with %s: %d %s, want %d", token, header, w.Code, w.Body, want)
			}
		}
		f(access.DevelopmentToken, "X-Other", http.StatusOK)
		f("a-token-of-the-operator", "X-Forwarded-For", http.StatusOK)
		f("wrong", "X-Forwarded-For", http.StatusUnauthorized)
		for _, header := range []string{"X-Forwarded-For", "X-Real-IP", "Forwarded", "Via"} {
			f(access.DevelopmentToken, header, http.StatusForbidden)
		}
	})
}

func TestAlertsAreStoredBeyondLimits(t *testing.T) {
	t.Parallel()
	f := func(file string, freeBytes int64, rejected int) {
		t.Helper()
		c, err := load(map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "1", "SERIES_PER_SHARD_MAX": "1"},
			map[string]string{"PORT": "0"})
		if err != nil {
			t.Fatal(err)
		}
		d := &disk{}
		d.free.Store(1 << 40)
		c.Disk = d
		n, err := NewNode(t.Context(), c, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		err = during(t, n, func() {
			doRequest(t, n, http.MethodPost, "/write", "first value=1")
			d.free.Store(freeBytes)
			if status, body := doRequest(t, n, http.MethodPost, "/metrics",
				`{"metric_name":"second","value":1}`); status != rejected {
				t.Errorf("a client's write: %d %s, want %d", status, body, rejected)
			}
			doRequest(t, n, http.MethodPut, "/rules/"+file,
				"groups: [{name: g, interval: 1s, rules: [{alert: A, expr: vector(1)}]}]")
			poll := time.NewTicker(20 * time.Millisecond)
			defer poll.Stop()
			for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); <-poll.C {
				_, body := doRequest(t, n, http.MethodGet,
					"/api/v1/query?query=ALERTS+and+on()+__alerts__+and+on()+__rules__", "")
				if strings.Contains(body, "firing") {
					return
				}
			}
			t.Errorf("%s: the state of the alert is not stored", file)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	f("any", 1<<40, http.StatusUnprocessableEntity)
	f(rule.MonitorName, 100<<20, http.StatusInsufficientStorage)
}
