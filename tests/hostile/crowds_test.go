package hostile

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	crowdSize = 12
	// costly compiles to 8 MB. A request has two, and so fills its lane.
	costly         = `\pL{990}`
	costlySelector = "cpu_usage{a=~`" + costly + "`,b=~`" + costly + "`}"
	// crowdsMemoryMax bounds how much the node grows.
	crowdsMemoryMax = 300 << 20
)

var (
	costlyFilters = []string{`a=~"` + costly + `"`, `b=~"` + costly + `"`}
	longList      = slices.Repeat([]string{strings.Repeat("x", 30)}, 5000)
)

// Each parameter of the API's query strings is in one of these three.
var (
	patternParameters = map[string]url.Values{
		"tags":              {"match.a": {costly}, "match.b": {costly}},
		"where":             {"where": {"a=~" + costly, "b=~" + costly}},
		"query":             {"query": {costlySelector}},
		"match[]":           {"match[]": {costlySelector}},
		"filter":            {"filter": costlyFilters},
		"receiver_matchers": {"receiver_matchers": costlyFilters},
		"receiver":          {"receiver": {costly}, "filter": costlyFilters[:1]},
		"q":                 {"q": {costlyStatements[0]}},
	}
	listParameters  = strings.Fields("metric of param rule_name[] rule_group[] file[] creator")
	plainParameters = strings.Fields("active agg alertname bottom bucket by copies cursor db dry_run end ended " +
		"exclude_alerts expired fill format freshness from group group_by group_limit group_next_token hold id ids " +
		"inhibited keep key level limit list mode muted name org overwrite pending points precision replace " +
		"scrapePool seconds silenced start state step strings time timeout timezone to top type verbose window " +
		"window_offset without")
)

// costlyStatements compute their patterns.
var costlyStatements = []string{
	`FROM aggregate('cpu_usage', "match.a" := '\pL{' || '990}', "match.b" := '\pL{' || '990}')`,
	"FROM promql('" + costlySelector + "' || ' ')",
}

// storedBodies are the paths whose bodies are written, not read. Other budgets bound them.
var storedBodies = strings.Fields("/metrics /samples /import /write /api/v2/write /api/v2/buckets /api/v1/write " +
	"/v1/metrics /api/v1/otlp/v1/metrics /opentelemetry.proto.collector.metrics.v1.MetricsService/Export " +
	"/api/v2/alerts /config/v1/rules/{namespace} /rules/{name} /rules/{name}/edit /dashboards /dashboards/{name} " +
	"/cluster/nodes /cluster/retention /cluster/archive /cluster/retention/confirm /cluster/backup/increment")

// costlyBodies returns the bodies for the other paths.
func costlyBodies(t *testing.T) map[string][]string {
	t.Helper()
	read, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{Matchers: []*prompb.LabelMatcher{
		{Type: prompb.LabelMatcher_RE, Name: "a", Value: costly},
	}}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	quoted, _ := json.Marshal(costly) // a string
	matcher := fmt.Sprintf(`{"name":"a","value":%s,"isRegex":true}`, quoted)
	const ended = `"startsAt":"2025-01-02","endsAt":"2025-01-01"`
	return map[string][]string{
		"/sql": {
			costlyStatements[1],
			`{"statement":"SELECT 1","parameters":[[` + strings.Repeat("1,", 130_000) + `1]]}`,
		},
		"/api/v1/read":               {string(s2.EncodeSnappy(nil, read))},
		"/api/v2/silences":           {`{"matchers":[` + matcher + "," + matcher + `],` + ended + `}`},
		"/cluster/retention/preview": {fmt.Sprintf(`{"default":"30d","rules":[{"metric":%s,"keep":"7d"}]}`, quoted)},
	}
}

// TestCrowds sends many requests at once to each route that takes a pattern or a list. Those with patterns must wait
// for each other, while writes and small queries succeed.
func TestCrowds(t *testing.T) {
	p, c := start(t, "QUERY_MEMORY_LIMIT=32MiB")
	description, err := openapi3.NewLoader().
		LoadFromData([]byte(expect(t, c, http.StatusOK, "GET", "/openapi.yaml", "").Body))
	if err != nil {
		t.Fatal(err)
	}
	s := siege{t: t, others: c, crowd: p.NewClient(crowdSize)}
	defer s.crowd.Close()
	s.serveOthers()
	before, err := node.MemoryOf(p.PID())
	if err != nil {
		t.Fatal(err)
	}
	bodies := costlyBodies(t)
	for path, item := range description.Paths.Map() {
		for method, described := range item.Operations() {
			o := operation{method, path, slices.Concat(item.Parameters, described.Parameters), nil}
			s.attackParameters(o)
			if described.RequestBody == nil || slices.Contains(storedBodies, path) {
				continue
			}
			if bodies[path] == nil {
				t.Errorf("%s %s: add its body to costlyBodies, or its path to storedBodies", method, path)
			}
			for _, body := range bodies[path] {
				s.attackUntilDelayed(apiRequest{method: method, path: path, body: body})
			}
		}
	}
	after, err := node.MemoryOf(p.PID())
	if grown := after.Peak - before.Peak; err != nil || grown > crowdsMemoryMax {
		t.Errorf("the node grew by %d MiB, want at most %d: %v", grown>>20, crowdsMemoryMax>>20, err)
	}
}

// siege sends crowds of requests to a node.
type siege struct {
	t             *testing.T
	crowd, others *node.Client
}

func (s siege) attackParameters(o operation) {
	for _, ref := range o.parameters {
		switch name := ref.Value.Name; {
		case ref.Value.In != openapi3.ParameterInQuery, slices.Contains(plainParameters, name):
		case name == "q" && o.path == "/query": // InfluxQL, of which only two statements are known
		case slices.Contains(listParameters, name):
			s.attack(o.requestWith(url.Values{name: longList}))
		case patternParameters[name] == nil:
			s.t.Errorf("%s %s: say in this file whether %s takes patterns or lists", o.method, o.path, name)
		default:
			s.attackUntilDelayed(o.requestWith(patternParameters[name]))
			if name == "tags" {
				s.attack(o.requestWith(url.Values{"tag.host": longList}))
			}
		}
	}
}

// requestWith returns the operation's example with other values, in a form if the operation takes one.
func (o operation) requestWith(values url.Values) apiRequest {
	r := o.request(openapi3.ParameterInQuery, "", "")
	path, example, _ := strings.Cut(r.path, "?")
	query, _ := url.ParseQuery(example) // it was encoded
	query.Del("")
	for name := range values {
		query[name] = values[name]
	}
	if o.method != http.MethodGet && strings.HasPrefix(o.path, "/api/v1/") {
		header := []string{"Content-Type", "application/x-www-form-urlencoded"}
		return apiRequest{method: o.method, path: path, body: query.Encode(), header: header}
	}
	r.path = path + "?" + query.Encode()
	return r
}

// attackUntilDelayed repeats an attack until one of its requests had to wait. They may happen not to overlap.
func (s siege) attackUntilDelayed(r apiRequest) {
	before, began := s.delayed(), time.Now()
	for s.attack(r); s.delayed() == before; s.attack(r) {
		if time.Since(began) > patience {
			s.t.Errorf("%s %.100s %.100q: no request has waited for admission", r.method, r.path, r.body)
			return
		}
	}
}

func (s siege) attack(r apiRequest) {
	var clients sync.WaitGroup
	defer clients.Wait()
	for range crowdSize {
		clients.Go(func() {
			got, err := s.crowd.Do(s.t.Context(), r.method, r.path, r.body, r.header...)
			if err != nil || got.Status == http.StatusTooManyRequests || got.Status >= http.StatusInternalServerError {
				s.t.Errorf("%s %.100s %.100q: %d %.200s, %.200v", r.method, r.path, r.body, got.Status, got.Body, err)
			}
		})
	}
	s.serveOthers()
}

func (s siege) serveOthers() {
	expect(s.t, s.others, http.StatusCreated, "POST", "/metrics",
		`{"metric_name":"cpu_usage","value":1,"tags":{"host":"a"}}`)
	expect(s.t, s.others, http.StatusOK, "GET", "/api/v1/query?query="+url.QueryEscape(`cpu_usage{host=~"a.*"}`), "")
}

var delayedTotal = regexp.MustCompile(`\nraftmetrics_admission_delayed_reads_total (\d+)`)

// delayed returns how many reads have waited for admission.
func (s siege) delayed() int {
	found := delayedTotal.FindStringSubmatch(expect(s.t, s.others, http.StatusOK, "GET", "/metrics", "").Body)
	if found == nil {
		s.t.Fatal("the node does not report the reads that it delays")
	}
	count, _ := strconv.Atoi(found[1]) // digits
	return count
}
