package httpapi

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/routes"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// invalidCredentials returns Authorization headers that must be rejected.
func invalidCredentials() map[string][]string {
	return map[string][]string{
		"none": nil, "empty": {""}, "no scheme": {token}, "wrong": {"Bearer x"}, "empty token": {"Bearer "},
		"longer": {"Bearer " + token + "x"}, "shorter": {"Bearer " + token[1:]}, "other scheme": {"Token " + token},
		"basic":         {"Basic " + token},
		"token as user": {"Basic " + base64.StdEncoding.EncodeToString([]byte(token+":x"))},
		"two":           {"Bearer " + token, "Bearer " + token}, "comma": {"Bearer " + token + ", Bearer x"},
	}
}

func TestEveryRouteNeedsTheToken(t *testing.T) {
	rg := newRig(t, nil) // the mocks expect no calls
	targets := []string{"/nowhere", "/metrics/a/b", "/metrics?token=" + token, "/health?access_token=" + token}
	for pattern, found := range rg.routes {
		if !found.Open {
			targets = append(targets, strings.Replace(pattern, "{name}", "a", 1))
		}
	}
	if len(targets) < 9 {
		t.Fatalf("only %d targets: does the table of routes still exist?", len(targets))
	}
	for _, target := range targets {
		_, found, _ := rg.match(request("GET", target, ""))
		for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "BREW"} {
			_, isServed := found.Methods.Find(method)
			// Prometheus clients may use the same schemes, and so may requests that only get 404 or 405.
			influx := found.Influx != nil || found.Dialect != nil || !isServed
			for why, headers := range invalidCredentials() {
				if influx && why == "other scheme" { // valid for these clients
					continue
				}
				r := request(method, target, "")
				r.Header["Authorization"] = headers
				w := rg.do(r)
				if w.Code != http.StatusUnauthorized || w.Header().Get("WWW-Authenticate") == "" {
					t.Errorf("%s %s with token %s: %d %v, want 401", method, target, why, w.Code, w.Header())
				}
				says := `"unauthenticated"`
				if strings.HasPrefix(target, "/api/v2/") { // Alertmanager errors have no code
					says = "no valid token"
				}
				if method != "HEAD" && !strings.Contains(w.Body.String(), says) {
					t.Errorf("%s %s with token %s: %s", method, target, why, w.Body)
				}
			}
		}
	}
}

func TestProbesNeedNoToken(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.RequestsInFlightMax = 1 })
	rg.requests.Enter(-1) // nor a free request slot
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	for _, target := range []string{"/livez", "/readyz"} {
		r := request("GET", target, "")
		r.Header.Del("Authorization")
		if w := rg.do(r); w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
	if w := rg.do(request("GET", "/health", "")); w.Code != http.StatusTooManyRequests ||
		w.Header().Get("Retry-After") == "" {
		t.Errorf("a request too many: %d %v, want 429 with Retry-After", w.Code, w.Header())
	}
}

// TestHealthIsExemptFromTokenLimit requests /health while the token is at its concurrency limit.
func TestHealthIsExemptFromTokenLimit(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		if err := c.Tokens.Replace([]byte("probe read probe-token requests-at-once=1")); err != nil {
			t.Fatal(err)
		}
		caller, _ := c.Tokens.Find("probe-token", time.Now)
		if _, err := caller.Enter(); err != nil {
			t.Fatal(err)
		}
	})
	rg.health.EXPECT().Health(gomock.Any()).Return(healthy)
	for target, want := range map[string]int{
		"/health": http.StatusOK, "/aggregate?metric=m": http.StatusTooManyRequests,
	} {
		if w := rg.do(request("GET", target, "", "Authorization", "Bearer probe-token")); w.Code != want {
			t.Errorf("%s: %d %s, want %d", target, w.Code, w.Body, want)
		}
	}
}

func TestAnyConfiguredTokenGivesAccess(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		c.Tokens.AddAdmin("old", "old")
		c.Tokens.AddAdmin("new", "new")
	})
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	for _, header := range []string{"Bearer old", "bearer new", "BEARER  new"} {
		r := request("GET", "/health", "")
		r.Header.Set("Authorization", header)
		if w := rg.do(r); w.Code != http.StatusOK {
			t.Errorf("Authorization: %s: %d", header, w.Code)
		}
	}
}

func FuzzTokenHeader(f *testing.F) {
	for _, headers := range invalidCredentials() {
		f.Add(strings.Join(headers, "\n"))
	}
	f.Add("Bearer " + token)
	server := newRig(f, nil).Server
	allow := func(r *http.Request, d *response.Dialect) bool {
		_, known := server.caller(r, routes.Route{Methods: routes.Post(access.Write, nil), Dialect: d})
		return known
	}
	f.Fuzz(func(t *testing.T, header string) {
		fields := strings.Fields(header)
		carried := len(fields) == 2 && fields[1] == token
		r := &http.Request{Method: http.MethodPost, Header: http.Header{"Authorization": {header}}, URL: &url.URL{}}
		if allow(r, nil) && (!carried || !strings.EqualFold(fields[0], "bearer")) {
			t.Fatalf("allow(%q) = true", header)
		}
		_, password, _ := r.BasicAuth()
		if len(fields) > 1 && strings.EqualFold(fields[0], "token") {
			_, password, _ = strings.Cut(strings.TrimRight(header, " "), ":")
		}
		if allow(r, &response.Dialect{PasswordInQuery: true}) && password != token &&
			(!carried || !strings.EqualFold(fields[0], "bearer") && !strings.EqualFold(fields[0], "token")) {
			t.Fatalf("allow(%q) = true for Influx", header)
		}
	})
}

func TestNothingSecretIsLogged(t *testing.T) {
	rg := newRig(t, nil)
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	for headers := range invalidCredentials() {
		r := request("GET", "/health?token="+token, "", response.HeaderRequestID, token+" \"quoted\"")
		r.Header["Authorization"] = invalidCredentials()[headers]
		rg.do(r)
	}
	rg.do(request("GET", "/health?token="+token, ""))
	rg.do(request("GET", "/nowhere/"+token, ""))
	rg.do(request(token, "/health", ""))
	rg.do(request("POST", "/metrics", token))
	log := rg.log.String()
	if lines := strings.Count(log, "\n"); lines < len(invalidCredentials())+4 {
		t.Fatalf("only %d lines were logged:\n%s", lines, log)
	}
	if strings.Contains(log, token) {
		t.Fatalf("the token is in the log:\n%s", log)
	}
}

func TestAccessLogFields(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.SlowAfter = time.Nanosecond })
	rg.acceptWrites()
	rg.do(request("POST", "/metrics?timeout=1s", `{"metric_name":"a","value":1}`, response.HeaderRequestID, "req-7"))
	var line struct {
		Level, Method, Route, Remote, Message, Code string
		RequestID                                   string `json:"request_id"`
		Status, Bytes                               int
		DurationMS                                  *float64 `json:"duration_ms"`
	}
	if err := json.Unmarshal([]byte(rg.log.String()), &line); err != nil {
		t.Fatalf("%v: %s", err, rg.log)
	}
	if line.Bytes == 0 || line.Remote == "" || line.DurationMS == nil {
		t.Errorf("no size, client or duration in %s", rg.log)
	}
	line.Bytes, line.Remote, line.DurationMS = 0, "", nil
	want := line
	want.Level, want.Message, want.Code = "info", "slow request", ""
	want.Method, want.Route, want.Status, want.RequestID = http.MethodPost, "/metrics", http.StatusCreated, "req-7"
	if line != want {
		t.Errorf("logged %+v, want %+v", line, want)
	}
}

func TestRejectedWritesAreLoggedAtABoundedRate(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.Logger = c.Logger.Level(zerolog.InfoLevel) })
	rg.acceptWrites()
	rg.do(request("POST", "/metrics", `{"metric_name":"a","value":1}`))
	rg.do(request("GET", "/aggregate", ""))
	if log := rg.log.String(); log != "" {
		t.Errorf("a stored sample and a rejected query have logged %s", log)
	}
	for range 10 * sampledLinesMax {
		rg.do(request("POST", "/metrics", `{"metric_name":"a","value":1,"timestamp":"yesterday"}`))
	}
	log := rg.log.String()
	if strings.Count(log, "write rejected") > 2*sampledLinesMax || !strings.Contains(log, "yesterday") {
		t.Errorf("logged %s, want up to %d lines with the reason", log, sampledLinesMax)
	}
}

func TestUnauthenticatedRequestsCannotFloodLog(t *testing.T) {
	rg := newRig(t, nil)
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	for _, target := range []string{"/health", "/livez", "/nowhere"} {
		for range 10 * sampledLinesMax {
			r := request("POST", target, "")
			r.Header.Del("Authorization")
			rg.do(r)
		}
	}
	if lines := strings.Count(rg.log.String(), "\n"); lines < 1 || lines > 2*sampledLinesMax {
		// allow for a period boundary
		t.Errorf("requests without a token wrote %d lines, want 1 to %d", lines, sampledLinesMax)
	}
	rg.do(request("GET", "/nowhere", "", response.HeaderRequestID, "known"))
	if !strings.Contains(rg.log.String(), `"request_id":"known"`) {
		t.Error("a request with the token is not in the log")
	}
}

func TestSuccessfulRequestsAreLoggedAtDebugLevel(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.Logger = c.Logger.Level(zerolog.InfoLevel) })
	condition := healthy
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().DoAndReturn(func(context.Context) inbound.Health {
		return condition
	})
	for _, condition.Status = range []inbound.Status{inbound.Healthy, inbound.Starting, inbound.Degraded} {
		for _, target := range []string{"/livez", "/readyz", "/health", "/metrics"} {
			rg.do(request("GET", target, ""))
		}
	}
	if got := rg.log.String(); got != "" {
		t.Fatalf("logged %s", got)
	}
	rg.acceptWrites()
	rg.do(request("GET", "/nowhere", ""))
	rg.do(request("POST", "/metrics", `{"metric_name":"a","value":1}`))
	if got := rg.log.String(); got != "" {
		t.Fatalf("logged %s", got)
	}
	rg.storage.EXPECT().Verify(gomock.Any()).
		Return(inbound.Verification{}, fault.New(fault.Unavailable, "no_leader", "m"))
	rg.do(request("GET", "/cluster/verify", ""))
	if got := rg.log.String(); !strings.Contains(got, `"level":"warn"`) ||
		!strings.Contains(got, `"code":"no_leader"`) {
		t.Fatalf("logged %s", got)
	}
}

// TestSlowQueriesAreLogged checks that the log has the query's parameters but no credentials.
func TestSlowQueriesAreLogged(t *testing.T) {
	rg := newRig(t, func(c *Config) { c.Logger, c.SlowAfter = c.Logger.Level(zerolog.InfoLevel), time.Hour })
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().
		DoAndReturn(aggregateOver([]metric.Sample{sample(t, "a", received, 1)}))
	send := func(query string) { rg.do(request("GET", "/aggregate?"+query, "")) }
	send("metric=a")
	if got := rg.log.String(); got != "" {
		t.Fatalf("a quick query logged %s", got)
	}
	rg.SetSlowAfter(time.Nanosecond)
	send("metric=a&agg=p95&timeout=5s&window=1h&from=2024-08-01T00:00:00Z&group_by=host")
	const want = `"query":"metric=a&agg=p95&window=1h&group_by=host","span":"from=2024-08-01T00:00:00Z","samples_read":1,"message":"slow request"`
	if got := rg.log.String(); !strings.Contains(got, want) {
		t.Fatalf("logged %s, want %s", got, want)
	}
	send("metric=a&token=" + token)
	if got := rg.log.String(); strings.Contains(got, token) {
		t.Fatalf("the token is in the log: %s", got)
	}
}

func TestRequestIDs(t *testing.T) {
	rg := newRig(t, nil)
	seen := map[string]bool{}
	for _, sent := range []string{"", "", "a b", "a\nb", strings.Repeat("x", 65), "ü"} {
		w := rg.do(request("GET", "/livez", "", response.HeaderRequestID, sent))
		id := w.Header().Get(response.HeaderRequestID)
		if id == sent || id == "" || seen[id] {
			t.Errorf("X-Request-Id %q was returned as %q", sent, id)
		}
		seen[id] = true
	}
	if w := rg.do(request("GET", "/livez", "", response.HeaderRequestID,
		"trace_1.a-B")); w.Header().Get(response.HeaderRequestID) != "trace_1.a-B" {
		t.Errorf("a good X-Request-Id was replaced by %q", w.Header().Get(response.HeaderRequestID))
	}
}

func TestPanicsAreRecoveredAndLogged(t *testing.T) {
	rg := newRig(t, nil)
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().DoAndReturn(
		func(context.Context) inbound.Health { panic("out of cheese") })
	for range 2 { // the first panic must not leak a request slot
		w := rg.do(request("GET", "/health", ""))
		if w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), `"code":"internal"`) {
			t.Fatalf("%d %s, want 500", w.Code, w.Body)
		}
	}
	if log := rg.log.String(); !strings.Contains(log, "out of cheese") || !strings.Contains(log, `"status":500`) {
		t.Fatalf("logged %s", log)
	}
	select {
	case <-rg.requests.Idle():
	default:
		t.Fatal("a request that panicked still counts as in flight")
	}
}

func TestPanicAfterHeaderAbortsResponse(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		c.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusOK)
			panic("half way")
		})
	})
	defer func() {
		if recovered := recover(); recovered != http.ErrAbortHandler { //nolint:errorlint // a panic value, not wrapped
			t.Fatalf("recovered %v, want ErrAbortHandler", recovered)
		}
	}()
	rg.do(request("GET", "/metrics", ""))
}

func TestNamesMayHoldAnyCharacter(t *testing.T) {
	rg := newRig(t, nil)
	for target, want := range map[string]string{
		"/metrics/a%2Fb": "a/b", "/metrics/a+b": "a+b", "/metrics/a%20b": "a b", "/metrics/%2E%2E": "..",
		"/metrics/..":  "..",
		"/metrics/%25": "%", "/metrics/a%252Fb": "a%2Fb", "/metrics/%C3%A9%F0%9F%98%80": "é😀",
		"/metrics/a?tag.k%2F=v%2Fw": "a",
		"/metrics/%7Bname%7D":       "{name}", "/metrics/a;b": "a;b",
	} {
		var got inbound.LatestRequest
		rg.queries.EXPECT().Latest(gomock.Any(), gomock.Any()).DoAndReturn(
			func(_ context.Context, req inbound.LatestRequest) (metric.Sample, error) {
				got = req
				return sample(t, "x", received, 1), nil
			})
		if w := rg.do(request("GET", target, "")); w.Code != http.StatusOK || got.Metric.String() != want {
			t.Errorf("%s: %d, name %q, want %q", target, w.Code, got.Metric, want)
		}
		if strings.Contains(target, "tag.") && !cmp.Equal(got.Matchers.List(),
			[]metric.Matcher{{Key: "k/", Op: metric.MatchAnyOf, Values: []string{"v/w"}}}) {
			t.Errorf("%s: matchers %v", target, got.Matchers.List())
		}
	}
}

func TestNewRejectsInvalidConfig(t *testing.T) {
	rg := newRig(t, nil)
	good := rg.config
	for why, change := range map[string]func(*Config){
		"no tokens":        func(c *Config) { c.Tokens = nil },
		"no metrics":       func(c *Config) { c.Metrics = nil },
		"no health":        func(c *Config) { c.Health = nil },
		"a negative limit": func(c *Config) { c.ConnectionsMax = -1 },
		"small budget":     func(c *Config) { c.BodyBytesInFlightMax = admission.BodyBytesMax - 1 },
	} {
		config := good
		change(&config)
		if _, err := New(config); err == nil {
			t.Errorf("New accepts %s", why)
		}
	}
	server, err := New(good)
	if err != nil {
		t.Fatal(err)
	}
	ports := rg.ports
	ports.Recorder = nil
	if server.SetPorts(ports) == nil {
		t.Error("SetPorts accepts no recorder")
	}
}

// TestStartingNode requests every route from a server without ports. Only routes that need no port are served.
func TestStartingNode(t *testing.T) {
	rg := newRig(t, nil)
	rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
	server, err := New(rg.config)
	if err != nil {
		t.Fatal(err)
	}
	withoutPorts := map[string]bool{
		"GET /livez": true, "GET /readyz": true, "GET /health": true, "GET /metrics": true, "GET /ping": true,
		"GET /query": true, "POST /query": true, "GET /ready": true, "POST /api/v2/query": true,
		"GET /api/v2/orgs": true, "GET /api/v2/buckets": true, "POST /api/v2/buckets": true,
		"GET /-/healthy": true, "GET /-/ready": true, "POST /-/reload": true, "PUT /-/reload": true,
		"GET /": true, "GET /ui": true, "GET /ui/": true, "GET /ui/{file}": true, "GET /openapi.yaml": true,
		"GET /ui/{folder}/{file}": true, "GET /ui/{folder}/{subfolder}/{file}": true,
		"GET /ui/{hash}/{folder}/{subfolder}/{file}": true,
		"GET /graph": true, "GET /debug/pprof/{profile}": true, "GET /tokens": true,
	}
	for pattern, rt := range server.routes {
		for method := range rt.Methods {
			w := httptest.NewRecorder()
			server.ServeHTTP(w, request(method,
				strings.NewReplacer("{name}", "cpu", "{id}", "node-1", "{profile}", "heap").Replace(pattern), ""))
			starting := w.Code == http.StatusServiceUnavailable && strings.Contains(w.Body.String(), "starting")
			if want := !withoutPorts[method+" "+pattern]; starting != want {
				t.Errorf("%s %s: %d %s, want starting=%v", method, pattern, w.Code, w.Body, want)
			}
		}
	}
	if err := server.SetPorts(rg.ports); err != nil {
		t.Fatal(err)
	}
	rg.acceptWrites()
	w := httptest.NewRecorder()
	server.ServeHTTP(w, request("POST", "/metrics", `{"metric_name":"m","value":1}`))
	if w.Code != http.StatusCreated {
		t.Errorf("after SetPorts: %d %s", w.Code, w.Body)
	}
}
