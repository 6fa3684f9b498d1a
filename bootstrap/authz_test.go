package bootstrap

import (
	"maps"
	"math"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// attempt is a request of a caller who may only read and write {team="alpha"}.
type attempt struct {
	path, body string
	status     int
	// reveals means that the same request shows data of team bravo to an unrestricted caller.
	reveals bool
}

const (
	ok, created, done = http.StatusOK, http.StatusCreated, http.StatusNoContent
	rejected, unknown = http.StatusForbidden, http.StatusNotFound
)

// bravoValue is the value of all samples of the team bravo.
const bravoValue = 31337.5

// bravoData matches the stored data of team bravo: its name, its values, and their sum with those of the other team. It
// does not match a time such as 1766531337.5.
var bravoData = regexp.MustCompile(`bravo|\b3133[78]\.5\b`)

// attempts has requests for each operation of the API. Those that write have bodies that an administrator could send.
var attempts = map[string][]attempt{
	"GET /health":         {{"/health", "", ok, false}},
	"GET /metrics":        {{"/metrics", "", rejected, false}},
	"GET /metrics/{name}": {{"/metrics/shared", "", ok, true}, {"/metrics/bravo_only", "", unknown, true}},
	"GET /aggregate": {
		{"/aggregate?metric=shared&agg=max", "", ok, true},
		{"/aggregate?metric=shared&group_by=team", "", ok, true},
		{"/aggregate?metric=bravo_only&agg=max", "", unknown, true},
		{"/aggregate?metric=shared&metric=alpha_only&agg=max", "", ok, true},
	},
	"GET /samples": {
		{"/samples?metric=shared", "", ok, true},
		{"/samples?metric=shared&limit=1000&format=csv", "", ok, true},
		{"/samples?metric=shared&format=parquet", "", ok, true},
		{"/samples?metric=bravo_only", "", ok, true},
		{"/samples?metric=__exemplars__", "", ok, false},
		{"/samples?metric=__notifications__", "", ok, true},
		{"/samples?metric=shared&format=native&limit=1000", "", ok, true},
		{"/samples?metric=__exemplars__&format=native&limit=1000", "", ok, true},
		{"/samples?metric=__metadata__&format=native&limit=1000", "", ok, true},
	},
	"POST /import": {
		{"/import?mode=restore", importBody(`shared{team="alpha"}`, 1), rejected, false},
		{"/import?mode=union", importBody(`shared{team="alpha"}`, math.NaN()), http.StatusBadRequest, false},
		{"/import?mode=union&dry_run=true", importBody("stolen", 1), rejected, false},
		{"/import?mode=replace", importBody("stolen", 1), ok, false},
	},
	"POST /samples": {{"/samples", "", rejected, false}},
	"GET /sql":      {{"/sql?q=TABLE+shared", "", ok, true}},
	"POST /sql": {
		{"/sql", "FROM information_schema.tables", ok, true},
		{"/sql", "FROM information_schema.columns", ok, true},
		{"/sql", "SELECT * FROM shared", ok, true},
		{"/sql", "SELECT count(*) AS n FROM bravo_only", unknown, false},
		{"/sql", "SELECT * FROM bravo_only", unknown, true},
		{"/sql", "SELECT max(value) FROM shared", ok, true},
		{"/sql", "SHOW ALL TABLES", ok, true},
		{"/sql", "FROM aggregate('shared', group_by := 'team')", ok, true},
		{"/sql", "FROM promql('shared or bravo_only')", ok, true},
	},
	"GET /series": {
		{"/series", "", ok, true},
		{"/series?list=metrics", "", ok, true},
		{"/series?list=tag_keys", "", ok, true},
		{"/series?list=tag_values&key=team", "", ok, true},
		{"/series?metric=bravo_only", "", ok, true},
		{"/series?metric=__metadata__", "", ok, true},
		{"/series?metric=__exemplars__", "", ok, true},
	},
	"GET /series/top": {{"/series/top", "", rejected, true}},
	// has the slowest ones only, of whatever team
	"GET /senders":           {{"/senders", "", rejected, false}},
	"GET /queries":           {{"/queries", "", rejected, false}},
	"GET /cluster":           {{"/cluster", "", rejected, false}},
	"GET /cluster/retention": {{"/cluster/retention", "", rejected, false}},
	"GET /api/v1/query": {
		{"/api/v1/query?query=shared", "", ok, true},
		{"/api/v1/query?query=sum(shared)", "", ok, true},
		{`/api/v1/query?query=count(%7B__name__%3D~%22.%2B%22%7D)by(__name__)`, "", ok, true},
		{"/api/v1/query?query=absent(bravo_only)", "", ok, false},
		{"/api/v1/query?query=shared%5B1h%5D", "", ok, true}, // as for the markers of a dashboard
	},
	"GET /api/v1/query_range": {
		{"/api/v1/query_range?query=max(shared)&step=60&start=FROM&end=TO", "", ok, true},
		{"/api/v1/query_range?query=bravo_only&step=60&start=FROM&end=TO", "", ok, true},
	},
	"GET /api/v1/series": {{"/api/v1/series?match[]=shared", "", ok, true}, {
		"/api/v1/series?match[]=%7B__name__%3D~%22.%2B%22%7D", "", ok, true,
	}},
	"GET /api/v1/labels": {
		{"/api/v1/labels", "", ok, true}, {"/api/v1/labels?match[]=shared", "", ok, true},
	},
	"GET /api/v1/label/{name}/values": {
		{"/api/v1/label/__name__/values", "", ok, true},
		{"/api/v1/label/team/values", "", ok, true},
		{"/api/v1/label/team/values?match[]=shared&start=FROM&end=TO", "", ok, true}, // as for a variable
	},
	"GET /api/v1/metadata": {
		{"/api/v1/metadata", "", ok, true}, {"/api/v1/metadata?metric=bravo_only", "", ok, true},
	},
	"GET /api/v1/query_exemplars":  {{"/api/v1/query_exemplars?query=shared", "", ok, true}},
	"GET /api/v1/format_query":     {{"/api/v1/format_query?query=shared", "", ok, false}},
	"GET /api/v1/analyze_query":    {{"/api/v1/analyze_query?query=shared", "", ok, false}},
	"GET /api/v1/status/buildinfo": {{"/api/v1/status/buildinfo", "", ok, false}},
	"GET /api/v1/rules":            {{"/api/v1/rules", "", rejected, false}},
	"GET /api/v1/alerts":           {{"/api/v1/alerts", "", rejected, false}},
	"GET /api/v1/targets":          {{"/api/v1/targets", "", rejected, false}},
	"GET /api/v1/alertmanagers":    {{"/api/v1/alertmanagers", "", rejected, false}},
	"GET /api/v1/status/tsdb":      {{"/api/v1/status/tsdb", "", rejected, true}},

	"GET /federate": {
		{"/federate?match[]=shared", "", ok, true}, {"/federate?match[]=%7Bteam!=%22%22%7D", "", ok, true},
	},
	"POST /api/v1/read":              {{"/api/v1/read", promRead("shared"), ok, true}},
	"GET /api/v1/status/config":      {{"/api/v1/status/config", "", rejected, false}},
	"GET /api/v1/status/flags":       {{"/api/v1/status/flags", "", rejected, false}},
	"GET /api/v1/status/runtimeinfo": {{"/api/v1/status/runtimeinfo", "", rejected, false}},
	"POST /-/reload":                 {{"/-/reload", "", rejected, false}},
	"PUT /-/reload":                  {{"/-/reload", "", rejected, false}},

	"GET /prometheus/api/v1/status/buildinfo":     {{"/prometheus/api/v1/status/buildinfo", "", ok, false}},
	"POST /prometheus/api/v1/status/buildinfo":    {{"/prometheus/api/v1/status/buildinfo", "", ok, false}},
	"GET /prometheus/api/v1/rules":                {{"/prometheus/api/v1/rules", "", rejected, false}},
	"GET /config/v1/rules":                        {{"/prometheus/config/v1/rules", "", rejected, false}},
	"GET /config/v1/rules/{namespace}":            {{"/config/v1/rules/x", "", rejected, false}},
	"POST /config/v1/rules/{namespace}":           {{"/config/v1/rules/x", "name: x", rejected, false}},
	"DELETE /config/v1/rules/{namespace}":         {{"/config/v1/rules/x", "", rejected, false}},
	"GET /config/v1/rules/{namespace}/{group}":    {{"/config/v1/rules/x/x", "", rejected, false}},
	"DELETE /config/v1/rules/{namespace}/{group}": {{"/config/v1/rules/x/x", "", rejected, false}},

	"POST /metrics": {
		{"/metrics", `{"metric_name":"shared","value":1,"tags":{"team":"alpha"}}`, created, false},
		{
			"/metrics",
			`[{"metric_name":"shared","value":1,"tags":{"team":"alpha"}},{"metric_name":"stolen","value":1}]`,
			rejected,
			false,
		},
	},
	"POST /write": {
		{"/write", "shared,team=alpha value=1", done, false},
		{"/write", "stolen value=1", http.StatusBadRequest, false},
	},
	"POST /api/v2/write": {{"/api/v2/write", "shared,team=alpha value=1", done, false}, {
		"/api/v2/write", "stolen value=1", http.StatusBadRequest, false,
	}},
	"POST /api/v1/write": {{"/api/v1/write", promWrite("shared", "alpha", 1), done, false}, {
		"/api/v1/write", promWrite("stolen", "other", 1), http.StatusBadRequest, false,
	}},
	"POST /v1/metrics":             {{"/v1/metrics", otlpStolen, ok, false}},
	"POST /api/v1/otlp/v1/metrics": {{"/api/v1/otlp/v1/metrics", otlpStolen, ok, false}},
	"POST /opentelemetry.proto.collector.metrics.v1.MetricsService/Export": {
		{"/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", grpcStolen, ok, false},
	},
	"GET /query":           {{"/query?q=SHOW+SERIES", "", http.StatusBadRequest, false}},
	"GET /ready":           {{"/ready", "", ok, false}},
	"POST /api/v2/query":   {{"/api/v2/query", "buckets()", http.StatusBadRequest, false}},
	"GET /api/v2/orgs":     {{"/api/v2/orgs", "", ok, false}},
	"GET /api/v2/buckets":  {{"/api/v2/buckets", "", ok, false}},
	"POST /api/v2/buckets": {{"/api/v2/buckets", `{"name":"x"}`, created, false}},

	"GET /alerts/notifications":   {{"/alerts/notifications", "", rejected, false}},
	"POST /alerts/test":           {{"/alerts/test", "", rejected, false}},
	"GET /api/v2/status":          {{"/api/v2/status", "", ok, false}},
	"GET /api/v2/receivers":       {{"/api/v2/receivers", "", ok, false}},
	"GET /summary/alerts":         {{"/summary/alerts", "", ok, false}},
	"GET /summary/targets":        {{"/summary/targets", "", rejected, false}},
	"GET /summary/ingest":         {{"/summary/ingest", "", rejected, false}},
	"GET /api/v2/alerts":          {{"/api/v2/alerts", "", ok, false}},
	"GET /api/v2/alerts/groups":   {{"/api/v2/alerts/groups", "", ok, false}},
	"POST /api/v2/alerts":         {{"/api/v2/alerts", "[]", rejected, false}},
	"GET /api/v2/silences":        {{"/api/v2/silences", "", rejected, false}},
	"POST /api/v2/silences":       {{"/api/v2/silences", "{}", rejected, false}},
	"GET /api/v2/silence/{id}":    {{"/api/v2/silence/x", "", rejected, false}},
	"DELETE /api/v2/silence/{id}": {{"/api/v2/silence/x", "", rejected, false}},
	"DELETE /metrics/{name}":      {{"/metrics/shared", "", rejected, false}},
	"GET /dashboards":             {{"/dashboards", "", ok, true}},
	"POST /dashboards":            {{"/dashboards", `{"name":"x","charts":[]}`, rejected, false}},
	"GET /dashboards/{name}":      {{"/dashboards/usage", "", ok, true}, {"/dashboards/other", "", unknown, true}},
	"PUT /dashboards/{name}":      {{"/dashboards/usage", `{"charts":[]}`, rejected, false}},
	"DELETE /dashboards/{name}":   {{"/dashboards/usage", "", rejected, false}},
	"DELETE /senders/{id}":        {{"/senders/x", "", rejected, false}},
	"DELETE /queries/{id}":        {{"/queries/x", "", rejected, false}},
	"GET /debug/pprof/{profile}":  {{"/debug/pprof/heap", "", rejected, false}},
	"GET /rules":                  {{"/rules", "", rejected, false}},
	"GET /rules/{name}":           {{"/rules/x", "", rejected, false}},
	"PUT /rules/{name}": {
		{"/rules/x", `{"groups":[{"name":"x","rules":[{"record":"stolen","expr":"bravo_only"}]}]}`, rejected, false},
	},
	"POST /rules/{name}/edit": {
		{"/rules/x/edit", `{"group":"x","new":{"record":"stolen","expr":"bravo_only"}}`, rejected, false},
	},
	"GET /rules/{name}/groups":        {{"/rules/x/groups", "", rejected, false}},
	"POST /rules/{name}/evaluate":     {{"/rules/x/evaluate?from=-1h", "", rejected, false}},
	"DELETE /rules/{name}":            {{"/rules/x", "", rejected, false}},
	"POST /cluster/nodes":             {{"/cluster/nodes", "{}", rejected, false}},
	"DELETE /cluster/nodes/{id}":      {{"/cluster/nodes/x", "", rejected, false}},
	"GET /tokens":                     {{"/tokens", "", rejected, false}},
	"POST /cluster/key":               {{"/cluster/key", "", rejected, false}},
	"POST /cluster/rebalance":         {{"/cluster/rebalance", "", rejected, false}},
	"POST /cluster/upgrade":           {{"/cluster/upgrade", "", rejected, false}},
	"PUT /cluster/retention":          {{"/cluster/retention", "{}", rejected, false}},
	"POST /cluster/flush":             {{"/cluster/flush", "", rejected, false}},
	"GET /cluster/retention/confirm":  {{"/cluster/retention/confirm", "", rejected, false}},
	"POST /cluster/retention/preview": {{"/cluster/retention/preview", "{}", rejected, false}},
	"POST /cluster/retention/confirm": {{"/cluster/retention/confirm", "{}", rejected, false}},
	"GET /cluster/backup":             {{"/cluster/backup", "", rejected, false}},
	"POST /cluster/backup/increment":  {{"/cluster/backup/increment", "{}", rejected, false}},
	"GET /cluster/verify":             {{"/cluster/verify", "", rejected, false}},
	"GET /cluster/archive":            {{"/cluster/archive", "", rejected, false}},
	"PUT /cluster/archive":            {{"/cluster/archive", `{"start":true}`, rejected, false}},
	"DELETE /cluster/archive":         {{"/cluster/archive", "", rejected, false}},
	"POST /cluster/archive/adopt":     {{"/cluster/archive/adopt", "", rejected, false}},
	"POST /cluster/archive/forget":    {{"/cluster/archive/forget?from=2020-01-01", "", rejected, false}},
	"POST /cluster/archive/detach":    {{"/cluster/archive/detach", "", rejected, false}},
	"POST /cluster/archive/reopen":    {{"/cluster/archive/reopen?from=2020-01-01", "", rejected, false}},
	"POST /cluster/archive/verify":    {{"/cluster/archive/verify", "", rejected, false}},

	"POST /api/v1/admin/tsdb/delete_series":    {{deleteShared, "", rejected, false}},
	"PUT /api/v1/admin/tsdb/delete_series":     {{deleteShared + "&dry_run=true", "", rejected, false}},
	"POST /api/v1/admin/tsdb/clean_tombstones": {{"/api/v1/admin/tsdb/clean_tombstones", "", rejected, false}},
	"PUT /api/v1/admin/tsdb/clean_tombstones":  {{"/api/v1/admin/tsdb/clean_tombstones", "", rejected, false}},
}

// bravoDashboards name the team bravo wherever another team must not see it.
var bravoDashboards = map[string]string{
	"/dashboards/usage": `{"charts":[{"title":"Usage","questions":"metric=shared"}],"markers":"shared",` +
		`"shared_with":["alpha","bravo","named"],"omitted":[{"panel":"bravo","reason":"bravo"}],"variables":[` +
		`{"name":"team","label":"team","kind":"label_values","default":["bravo"],"values":["bravo"],"texts":["bravo"]}]}`,
	"/dashboards/other":    `{"charts":[{"title":"bravo","questions":"metric=shared"}],"shared_with":["bravo"]}`,
	"/dashboards/of-bravo": `{"charts":[]}`,
}

const deleteShared = "/api/v1/admin/tsdb/delete_series?match[]=shared"

// withoutToken are the public operations, which reveal nothing about stored data.
var withoutToken = []string{
	"GET /livez", "GET /readyz", "GET /-/healthy", "GET /-/ready", "GET /ping", "GET /openapi.yaml",
}

// grpcStolen is a gRPC message with a gauge named stolen, which has one data point.
const grpcStolen = "\x00\x00\x00\x00\x12\x0a\x10\x12\x0e\x12\x0c\x0a\x06stolen\x2a\x02\x0a\x00"

const otlpStolen = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"stolen","gauge":{"dataPoints":[{"asInt":"7","timeUnixNano":"1764239400000000000"}]}}]}]}]}`

// promWrite returns a request of Prometheus with a sample, an exemplar and metadata.
func promWrite(name, team string, value float64) string {
	now := time.Now().UnixMilli()
	message := prompb.WriteRequest{
		Timeseries: []prompb.TimeSeries{{
			Labels: []prompb.Label{
				{Name: "__name__", Value: name}, {Name: "of_" + team, Value: "x"}, {Name: "team", Value: team},
			},
			Samples: []prompb.Sample{{Value: value, Timestamp: now}},
			Exemplars: []prompb.Exemplar{
				{Labels: []prompb.Label{{Name: "trace", Value: team}}, Value: value, Timestamp: now},
			},
		}},
		Metadata: []prompb.MetricMetadata{
			{MetricFamilyName: name, Type: prompb.MetricMetadata_GAUGE, Help: "of " + team},
		},
	}
	body, err := message.Marshal()
	if err != nil {
		panic(err)
	}
	return string(snappy.Encode(nil, body))
}

// promRead returns a remote read request for all samples of a metric. It accepts chunks, whose labels are not
// compressed.
func promRead(name string) string {
	message := prompb.ReadRequest{
		Queries: []*prompb.Query{
			{EndTimestampMs: math.MaxInt64, Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: name}}},
		},
		AcceptedResponseTypes: []prompb.ReadRequest_ResponseType{prompb.ReadRequest_STREAMED_XOR_CHUNKS},
	}
	body, err := message.Marshal()
	if err != nil {
		panic(err)
	}
	return string(snappy.Encode(nil, body))
}

// TestRestrictedTokenSeesNothingElse sends requests for every operation in openapi.yaml, which lists all routes. An
// operation that is missing from attempts fails the test.
func TestRestrictedTokenSeesNothingElse(t *testing.T) {
	tokens := write(t, `root admin token-of-root
alpha read,write,alerts{team="alpha"} token-of-alpha
named read,alerts{__name__=~"alpha_.*|shared",team!="bravo"} token-of-named
`)
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "STORAGE": "memory", "SHARDS": "2"})
	err := during(t, n, func() {
		for _, data := range []string{
			promWrite("shared", "alpha", 1), promWrite("alpha_only", "alpha", 1),
			promWrite("shared", "bravo", bravoValue), promWrite("bravo_only", "bravo", bravoValue), // the newest
		} {
			if status, body := doRequestWith(t, n, "token-of-root", http.MethodPost, "/api/v1/write",
				data); status != done {
				t.Fatalf("%d %s", status, body)
			}
		}
		for path, body := range bravoDashboards {
			if status, body := doRequestWith(t, n, "token-of-root", http.MethodPut, path, body); status != ok {
				t.Fatalf("%d %s", status, body)
			}
		}
		if status, body := doRequestWith(
			t,
			n,
			"token-of-root",
			http.MethodPost,
			"/metrics",
			`{"metric_name":"__notifications__","value":1,"tags":{"team":"alpha","__key__":"bravo"}}`,
		); status != created {
			t.Fatalf("%d %s", status, body)
		}
		for _, operation := range operations(t, n) {
			list := attempts[operation]
			if len(list) == 0 {
				t.Errorf(
					"%s is not in the table of tries: add requests that could show what others store, "+
						"and what a token for a part gets", operation,
				)
			}
			method, _, _ := strings.Cut(operation, " ")
			for _, one := range list {
				one.check(t, n, method)
			}
		}
		for path, own := range map[string]string{
			"/series?list=metrics": `"metrics":["alpha_only","shared"]`, "/aggregate?metric=shared&agg=max": `"max":1`,
			"/api/v1/query?query=count(%7Bteam!=%22%22%7D)": `"3"`,
			"/api/v1/query_exemplars?query=shared":          `"trace":"alpha"`,
		} {
			for _, token := range []string{"token-of-alpha", "token-of-named"} {
				if _, body := doRequestWith(t, n, token, http.MethodGet, path, ""); !strings.Contains(body, own) {
					t.Errorf("GET %s with %s: %s, want %s", path, token, body, own)
				}
			}
		}
		if _, body := doRequestWith(t, n, "token-of-root", http.MethodGet, "/series?list=metrics",
			""); strings.Contains(body, "stolen") {
			t.Errorf("a series outside the pattern was stored: %s", body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// check sends a request with restricted tokens, and with an unrestricted one.
func (one attempt) check(t *testing.T, n *Node, method string) {
	t.Helper()
	now := time.Now()
	path := strings.NewReplacer("FROM", seconds(now.Add(-10*time.Minute)), "TO", seconds(now.Add(time.Minute))).
		Replace(one.path)
	ours := func(body string) string { // without what the request itself says
		for _, own := range []string{"bravo_only", "BRAVO_ONLY"} {
			if strings.Contains(path+one.body, own) {
				body = strings.ReplaceAll(body, own, "")
			}
		}
		return body
	}
	tokens := []string{"token-of-alpha"}
	if method == http.MethodGet && one.status != rejected || strings.HasPrefix(path, "/sql") {
		tokens = append(tokens, "token-of-named")
	}
	for _, token := range tokens {
		status, body := doRequestWith(t, n, token, method, path, one.body)
		if status != one.status {
			t.Errorf("%s %s %.80q with %s: %d %s, want %d", method, path, one.body, token, status, body, one.status)
		}
		if bravoData.MatchString(ours(body)) {
			t.Errorf("%s %s with %s shows what others store: %s", method, path, token, body)
		}
	}
	if !one.reveals {
		return
	}
	if _, body := doRequestWith(t, n, "token-of-root", method, path, one.body); !bravoData.MatchString(body) {
		t.Errorf("%s %s with a token for all shows nothing that could be hidden: %s", method, path, body)
	}
}

func seconds(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }

// operations returns those that need a token, as "GET /series".
func operations(t *testing.T, n *Node) (list []string) {
	t.Helper()
	_, text := doRequestWith(t, n, "token-of-root", http.MethodGet, "/openapi.yaml", "")
	doc, err := openapi3.NewLoader().LoadFromData([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for path, item := range doc.Paths.Map() {
		for method := range maps.Keys(item.Operations()) {
			both := method == http.MethodPost && item.Get != nil &&
				(strings.HasPrefix(path, "/api/v1/") || path == "/query")
			if operation := method + " " + path; !both && !slices.Contains(withoutToken, operation) {
				list = append(list, operation)
			}
		}
	}
	slices.Sort(list)
	return list
}

// TestEveryPortIsAuthorized finds ports that the API calls without package authz.
func TestEveryPortIsAuthorized(t *testing.T) {
	free := map[string]string{
		"Memory": "has nothing of what is stored", "Watcher": "gets the caller's own queries", "Now": "is the time",
		"Statements": "reads by confined ports, see buildRequests",
		"SenderID":   "only identifies the cluster's own remote writes",
		"Senders":    "checks the caller's permission itself, and shows it nothing that it reads",
		"Importer":   "writes by a confined port; see TestCountsNeedTheRightToRead for what it reads",
		"Queries":    "reads through authz.Reader, which TestRestrictedTokenSeesNothingElse shows",
		"Summaries":  "reads by confined ports, which TestRestrictedTokenSeesNothingElse shows",
	}
	n := newNode(t, map[string]string{"STORAGE": "memory", "SHARDS": "1"})
	err := during(t, n, func() {
		doRequest(t, n, http.MethodGet, "/cluster", "") // waits until the node is a member
		ports := reflect.ValueOf(n.member.Load().ports())
		for i := range ports.NumField() {
			name := reflect.TypeFor[httpapi.Ports]().Field(i).Name
			of := reflect.ValueOf(ports.Field(i).Interface()).Type()
			if confined := strings.HasPrefix(of.String(), "*authz."); confined == (free[name] != "") {
				t.Errorf("the port %s is a %s; confined=%v, and the reason for another is %q",
					name, of, confined, free[name])
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestTokenRateLimit sends more samples at once than the limit allows per second, and then one more.
func TestTokenRateLimit(t *testing.T) {
	tokens := write(t, "agent write token-of-agent samples-per-second=1\nroot admin token-of-root\n")
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "STORAGE": "memory", "SHARDS": "1"})
	err := during(t, n, func() {
		many := strings.Repeat(",{\"metric_name\":\"m\",\"value\":1}", 1000)
		if status, body := doRequestWith(t, n, "token-of-agent", http.MethodPost, "/metrics",
			"["+many[1:]+"]"); status != created {
			t.Errorf("the first write: %d %s", status, body)
		}
		const one = `{"metric_name":"m","value":1}`
		if status, body := doRequestWith(t, n, "token-of-agent", http.MethodPost, "/metrics",
			one); status != http.StatusTooManyRequests || !strings.Contains(body, "token_samples") {
			t.Errorf("the next write: %d %s", status, body)
		}
		if status, body := doRequestWith(t, n, "token-of-root", http.MethodPost, "/metrics", one); status != created {
			t.Errorf("a write with another token: %d %s", status, body)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

func importBody(key string, value float64) string {
	series, _ := metric.ParseSeriesKey(key)
	body, _ := native.EncodeRequest([]merge.InputRow{{Series: series, At: 1_700_000_000_000_000, Value: value}})
	return string(body)
}
