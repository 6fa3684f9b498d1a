package httpapi

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// scoped adds the tokens reader-token, writer-token, both-token, silence-token and oncall-token.
func scoped(t *testing.T) func(*Config) {
	t.Helper()
	return func(c *Config) {
		if err := c.Tokens.Replace(
			[]byte("reader read reader-token\nwriter write writer-token\nboth read,write both-token\n" +
				"silencer silence silence-token\noncall read,silence oncall-token"),
		); err != nil {
			t.Fatal(err)
		}
	}
}

// TestEveryRouteHasItsScope sends each method of each route with each kind of token to a node that has not started. The
// scope must be checked first.
func TestEveryRouteHasItsScope(t *testing.T) {
	rg := newRig(t, scoped(t))
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	rg.started.Store(false)
	var table strings.Builder
	for _, pattern := range sortedKeys(rg.routes) {
		found := rg.routes[pattern]
		for _, method := range sortedKeys(found.Methods) {
			scope := found.Methods[method].Scope
			if (scope == access.Anyone) != found.Open {
				t.Errorf("%s %s has scope %q on a route with open=%v", method, pattern, scope, found.Open)
			}
			table.WriteString(method + " " + pattern + " " + scope.String() + "\n")
			for token, may := range map[string][]access.Scope{
				"reader-token": {access.Read}, "writer-token": {access.Write},
				"both-token":    {access.Read, access.Write},
				"silence-token": {access.Silence}, "oncall-token": {access.Read, access.Silence},
				token: {access.Read, access.Write, access.Silence, access.Admin},
			} {
				w := rg.do(request(method, strings.NewReplacer("{name}", "m", "{id}", "n").Replace(pattern), "",
					"Authorization", "Bearer "+token))
				allowed := found.Open || scope == access.Known
				for _, s := range may {
					allowed = allowed || s.String() == scope.String()
				}
				says := `"scope":"` + scope.String() + `"`
				if strings.HasPrefix(pattern, "/api/v2/") { // Alertmanager errors are plain strings
					says = "with the scope " + scope.String()
				}
				if rejected := w.Code == http.StatusForbidden &&
					strings.Contains(w.Body.String(), says); rejected == allowed {
					t.Errorf("%s %s with %s: %d %s, want allowed=%v", method, pattern, token, w.Code, w.Body, allowed)
				}
			}
		}
	}
	golden(t, "scopes.txt", table.String())
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// TestInfluxTokensHaveScopes uses every authentication scheme of Influx clients.
func TestInfluxTokensHaveScopes(t *testing.T) {
	rg := newRig(t, scoped(t))
	rg.acceptWrites()
	f := func(target string, want int, headers ...string) {
		t.Helper()
		r := request("POST", target, "m a=1", headers...)
		if len(headers) == 0 {
			r.Header.Del("Authorization")
		}
		if w := rg.do(r); w.Code != want ||
			want == http.StatusForbidden && !strings.Contains(w.Body.String(), `"reason":"missing_scope"`) {
			t.Errorf("POST %s %v: %d %s, want %d", target, headers, w.Code, w.Body, want)
		}
	}
	const yes, no = http.StatusNoContent, http.StatusForbidden
	f("/write?u=any&p=writer-token", yes)
	f("/write?u=any&p=reader-token", no)
	f("/write", yes, "Authorization", "Token writer-token")
	f("/api/v2/write", no, "Authorization", "Token reader-token")
	f("/write", yes, "Authorization", basic("writer-token"))
	f("/api/v2/write", no, "Authorization", basic("reader-token"))
	f("/query?q=CREATE+DATABASE+any", no, "Authorization", "Token reader-token")
	f("/query?q=CREATE+DATABASE+any", http.StatusOK, "Authorization", "Token writer-token")
	f("/query?q=SELECT+1", http.StatusBadRequest, "Authorization", "Token reader-token") // a token would not help
}

func basic(password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth("any", password)
	return r.Header.Get("Authorization")
}

func TestLogsHaveTheForwardedAddress(t *testing.T) {
	rg := newRig(t, scoped(t))
	rg.cluster.EXPECT().RemoveNode(gomock.Any(), gomock.Any()).AnyTimes().Return(inbound.Removal{Gone: true}, nil)
	f := func(want string, forwarded ...string) {
		t.Helper()
		for message, token := range map[string]string{"audit": "", "request": "wrong"} {
			r := request("DELETE", "/cluster/nodes/a", "")
			if token != "" {
				r.Header.Set("Authorization", "Bearer "+token)
			}
			r.Header["X-Forwarded-For"] = forwarded
			before := len(rg.log.String())
			rg.do(r)
			logged := rg.log.String()[before:]
			if !strings.Contains(logged, `"message":"`+message) ||
				strings.Count(logged, `"remote":"`+r.RemoteAddr+`",`+want) != strings.Count(logged, "\n") {
				t.Errorf("logged %s, want %s in each line", logged, want)
			}
			if len(forwarded) == 0 && strings.Contains(logged, "forwarded_for") {
				t.Errorf("logged %s without the header", logged)
			}
		}
	}
	f("")
	f(`"forwarded_for":"10.0.0.7"`, "10.0.0.7")
	f(`"forwarded_for":"?[2J\"??, 10.0.0.7"`, "\x1b[2J\"\xff\u202e", "10.0.0.7")
	f(`"forwarded_for":"`+strings.Repeat("x", 246)+`, 10.0.0.7"`, strings.Repeat("x", 5000), "10.0.0.7")
}

// TestAudit checks that the log shows who changed what, even with LOG_LEVEL=error.
func TestAudit(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		scoped(t)(c)
		c.Logger = c.Logger.Level(zerolog.ErrorLevel)
	})
	rg.cluster.EXPECT().SetRetention(gomock.Any(), gomock.Any()).AnyTimes()
	rg.cluster.EXPECT().AddNode(gomock.Any(), gomock.Any()).AnyTimes().
		Return(inbound.AddedNode{}, fault.New(fault.Unavailable, "no_answer", "silent"))
	rg.cluster.EXPECT().RemoveNode(gomock.Any(), gomock.Any()).AnyTimes().Return(inbound.Removal{Gone: true}, nil)
	f := func(method, target, body string, want ...string) {
		t.Helper()
		before := len(rg.log.String())
		rg.do(request(method, target, body))
		line := rg.log.String()[before:]
		for _, part := range append(want, `"message":"audit"`, `"level":"info"`, `"caller":"admin"`, `"remote":`) {
			if !strings.Contains(line, part) {
				t.Errorf("%s %s logged %s, want %s", method, target, line, part)
			}
		}
	}
	f("DELETE", "/metrics/pay%2Froll?from=2025-01-01T00:00:00Z", "", `"request":"DELETE /metrics/{name}"`,
		`"name":"pay/roll"`, `"from":"2025-01-01T00:00:00Z"`, `"status":204`)
	f("PUT", "/cluster/retention", `{"default":"1h","rules":[{"metric":"debug_*","keep":"7d"}]}`,
		`"retention":"1h,debug_*=7d"`, `"status":200`)
	f("POST", "/cluster/nodes", `{"address":"10.0.0.1:80"}`, `"address":"10.0.0.1:80"`, `"status":503`,
		`"code":"no_answer"`)
	f("DELETE", "/cluster/nodes/worker-2", "", `"id":"worker-2"`, `"status":204`)

	rg.do(request("GET", "/cluster/retention?x", ""))
	before := rg.log.String()
	rg.do(request("DELETE", "/metrics/payroll", "", "Authorization", "Bearer writer-token"))
	if line := rg.log.String()[len(before):]; !strings.Contains(line, `"caller":"writer"`) ||
		!strings.Contains(line, `"name":"payroll","code":"missing_scope"`) {
		t.Errorf("a rejected deletion logged %s", line)
	}
	if lines := strings.Count(before, "\n"); lines != 4 {
		t.Errorf("%d lines, want one for each change:\n%s", lines, before)
	}

	for range 2 * sampledLinesMax { // no other client can hide a caller's attempts
		rg.do(request("DELETE", "/metrics/noise", "", "Authorization", "Bearer nobody"))
		rg.do(request("DELETE", "/metrics/noise", "", "Authorization", "Bearer writer-token"))
	}
	before = rg.log.String()
	rg.do(request("DELETE", "/metrics/payroll", "", "Authorization", "Bearer reader-token"))
	if line := rg.log.String()[len(before):]; !strings.Contains(line, `"caller":"reader"`) ||
		!strings.Contains(line, `"name":"payroll"`) {
		t.Errorf("after much noise a rejected deletion logged %q", line)
	}
	if lines := strings.Count(before, "\n"); lines > 5+2*sampledLinesMax {
		t.Errorf("%d lines: callers can fill the log", lines)
	}
}

// TestSilencesNameTheirToken also checks that no change is sampled away, as the rejections of such a token are.
func TestSilencesNameTheirToken(t *testing.T) {
	rg := newRig(t, scoped(t))
	const body = `{"matchers":[{"name":"a","value":"b"}],"startsAt":"2030-01-01","endsAt":"2030-01-02",` +
		`"createdBy":"Kim","token":"admin"}`
	const requests = 2 * sampledLinesMax
	for range requests {
		if w := rg.do(
			request("POST", "/api/v2/silences", body, "Authorization", "Bearer oncall-token"),
		); w.Code != 200 {
			t.Fatalf("POST: %d %s", w.Code, w.Body)
		}
	}
	stored := rg.do(request("GET", "/api/v2/silence/an-id", "")).Body.String()
	if !strings.Contains(stored, `"createdBy":"Kim"`) || !strings.Contains(stored, `"token":"oncall"`) {
		t.Errorf("the silence is %s, want Kim's with the token oncall", stored)
	}
	rg.do(request("DELETE", "/api/v2/silence/an-id", "", "Authorization", "Bearer silence-token"))
	audited := map[string]int{}
	for line := range strings.Lines(rg.log.String()) {
		if strings.Contains(line, `"message":"audit"`) && strings.Contains(line, `"id":"an-id"`) {
			_, rest, _ := strings.Cut(line, `"caller":"`)
			caller, _, _ := strings.Cut(rest, `"`)
			audited[caller]++
		}
	}
	if want := map[string]int{"oncall": requests, "silencer": 1}; !maps.Equal(audited, want) {
		t.Errorf("audit lines by caller=%v, want %v", audited, want)
	}
}
