package cluster

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// A process of a situation serves 10 requests a second, of which a fifth fail, and exports every 30 seconds and at its
// end. The times of a situation are seconds.
const (
	situationSeconds = 1800
	exportSeconds    = 30
	servedPerSecond  = 10
	failingShare     = 0.2
)

// steadyProcess is a process with Go's SDK, which gives each instrument a start time of its own.
type steadyProcess struct {
	start, end int
	customer   string // of its token; the situation's ledger has only those of acme
	id         string
	viaTwo     bool // gateways, which take turns and add their names
}

// situation is the processes of a job, and the requests that its increase may lose.
type situation struct {
	name      string
	processes []steadyProcess
	removesAt int // the time at which an administrator removes its entry, or 0
	lostMax   float64
}

func situations() []situation {
	const whole, export = situationSeconds, servedPerSecond * exportSeconds
	shortRuns := []steadyProcess{{start: -9000, end: whole}, {start: -8993, end: whole}}
	for start := 300; start < whole; start += 20 {
		shortRuns = append(shortRuns, steadyProcess{start: start, end: start + 2})
	}
	drain := []steadyProcess{{start: -9000, end: 780}, {start: 607, end: whole}}
	return []situation{
		{name: "two_gateways", processes: []steadyProcess{{start: -9000, end: whole, id: "1", viaTwo: true}}},
		// Equal totals of short runs show no growth, so increase misses theirs.
		{name: "short_runs", processes: shortRuns, lostMax: 2*export + 20*float64(len(shortRuns))},
		{name: "long_drain", processes: drain, lostMax: 4 * export},
		{name: "two_tokens", processes: []steadyProcess{
			{start: -9000, end: whole},
			{start: 600, end: whole, customer: "globex"},
			{start: 607, end: whole, customer: "globex"},
		}},
		{name: "removal", processes: drain, removesAt: 1200, lostMax: 4 * export},
	}
}

type steadyExport struct {
	steadyProcess
	at, turn int
}

// exports returns those of the situation in their order, and the requests of acme after the first export of the
// processes that were running already.
func (s situation) exports() (exports []steadyExport, served float64) {
	for _, p := range s.processes {
		first := p.start + exportSeconds
		if p.start < 0 {
			first = (p.start%exportSeconds + exportSeconds) % exportSeconds
		}
		for at, turn := first, 0; at < p.end+exportSeconds; at, turn = at+exportSeconds, turn+1 {
			exports = append(exports, steadyExport{steadyProcess: p, at: min(at, p.end), turn: turn})
		}
		if p.customer == "" && p.start < 0 {
			served += float64(servedPerSecond * (p.end - first))
		} else if p.customer == "" {
			served += float64(servedPerSecond * (p.end - p.start))
		}
	}
	slices.SortStableFunc(exports, func(a, b steadyExport) int { return cmp.Compare(a.at, b.at) })
	return exports, served
}

// send makes an export by OTLP. Line protocol without a database stores the same values without any separation.
func (e steadyExport) send(t *testing.T, c *node.Client, job string, begin time.Time, token string) {
	t.Helper()
	attribute := func(key, value string) string {
		return fmt.Sprintf(`{"key":%q,"value":{"stringValue":%q}}`, key, value)
	}
	attributes := []string{attribute("service.name", job), attribute("telemetry.sdk.name", "opentelemetry")}
	if e.id != "" {
		attributes = append(attributes, attribute("service.instance.id", e.id))
	}
	if e.viaTwo {
		attributes = append(attributes, attribute("host.name", fmt.Sprint("gateway-", e.turn%2)))
	}
	customer := cmp.Or(e.customer, "acme")
	start, at := begin.Add(time.Duration(e.start)*time.Second), begin.Add(time.Duration(e.at)*time.Second)
	requests := float64(servedPerSecond * (e.at - e.start))
	counter := func(name string, start time.Time, total float64) string {
		return fmt.Sprintf(`{"name":%q,"sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[`+
			`{"attributes":[%s],"startTimeUnixNano":"%d","timeUnixNano":"%d","asDouble":%v}]}}`,
			name, attribute("customer", customer), start.UnixNano(), at.UnixNano(), total)
	}
	body := `{"resourceMetrics":[{"resource":{"attributes":[` + strings.Join(attributes, ",") + `]},` +
		`"scopeMetrics":[{"metrics":[` + counter("requests", start, requests) + "," +
		counter("errors", start.Add(time.Microsecond), failingShare*requests) + `]}]}]}`
	expectStatus(t, c, http.StatusOK, http.MethodPost, "/v1/metrics", body, "Authorization", "Bearer "+token)
	expectStatus(t, c, http.StatusNoContent, http.MethodPost, "/write", fmt.Sprintf(
		"mixed,job=%s,customer=%s requests_total=%v,errors_total=%v %d",
		job, customer, requests, failingShare*requests, at.UnixNano()))
}

func customerToken(customer string) string { return customer + "-0123456789abcdef" }

func expectStatus(t *testing.T, c *node.Client, status int, method, path, body string, header ...string) {
	t.Helper()
	if a, err := c.Do(t.Context(), method, path, body, header...); err != nil || a.Status != status {
		t.Fatalf("%s %s: %d %s %v, want %d", method, path, a.Status, a.Body, err, status)
	}
}

// separationsOf returns the IDs of the entries of a job or a database.
func separationsOf(t *testing.T, c *node.Client, name string) (ids []string) {
	t.Helper()
	var list struct {
		Senders []struct{ ID, Job, Database string }
	}
	must(t, c.Get(t.Context(), "/senders", &list))
	for _, e := range list.Senders {
		if e.Job == name || e.Database == name {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

// results returns acme's increase of the requests, and its error ratios at the end, for the metrics with a prefix.
func (s situation) results(t *testing.T, c *node.Client, prefix string, end time.Time) (float64, []float64) {
	t.Helper()
	var got node.Aggregate
	must(t, c.Get(t.Context(), "/aggregate", &got,
		"metric", prefix+"requests_total", "tag.job", s.name, "tag.customer", "acme", "agg", "increase"))
	found, err := c.PromQL(t.Context(), fmt.Sprintf(
		`rate(%serrors_total{job=%q,customer="acme"}[5m]) / rate(%[1]srequests_total{job=%[2]q,customer="acme"}[5m])`,
		prefix, s.name), end)
	must(t, err)
	ratios := make([]float64, len(found))
	for i := range found {
		ratios[i], err = found[i].Number()
		must(t, err)
	}
	return *got.Aggregations["increase"], ratios
}

// TestSituationsOfSendersAgreeWithTheirLedger has the situations in which a separation could do harm. With -v it prints
// the errors, also those without any separation; with -binary, those of another version.
func TestSituationsOfSendersAgreeWithTheirLedger(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	content := fmt.Sprintf("me admin %s\nacme write{customer=\"acme\"} %s\nglobex write{customer=\"globex\"} %s\n",
		node.Token, customerToken("acme"), customerToken("globex"))
	must(t, os.WriteFile(tokens, []byte(content), 0o600))
	f := form(t, 2, "TOKENS_FILE="+tokens)
	c := f.Nodes[0].Client
	end := time.Now().Truncate(time.Second)
	begin := end.Add(-situationSeconds * time.Second)
	for _, s := range situations() {
		exports, served := s.exports()
		for i, e := range exports {
			if s.removesAt != 0 && e.at >= s.removesAt {
				for _, id := range separationsOf(t, c, s.name) {
					expectStatus(t, c, http.StatusNoContent, http.MethodDelete, "/senders/"+id, "")
				}
				s.removesAt = 0
			}
			e.send(t, f.Nodes[i%len(f.Nodes)].Client, s.name, begin, customerToken(cmp.Or(e.customer, "acme")))
		}
		increase, ratios := s.results(t, c, "", end)
		mixed, mixedRatios := s.results(t, c, "mixed_", end)
		t.Logf("%s: %.0f requests; error of increase %+.0f, error ratios %.3f; without separation %+.0f, %.3f",
			s.name, served, increase-served, ratios, mixed-served, mixedRatios)
		if increase < served-s.lostMax || increase > served {
			t.Errorf("%s: the increase is %v, want %v or up to %v less", s.name, increase, served, s.lostMax)
		}
		if len(ratios) != 1 || math.Abs(ratios[0]-failingShare) > 0.001 {
			t.Errorf("%s: the error ratios are %v, want %v", s.name, ratios, failingShare)
		}
	}
}

// TestDatabasesOfAClusterAreSeparated has five databases write one counter, each at a second of its own, and the first
// of them also to a mirror. The writes go to all nodes in turn.
func TestDatabasesOfAClusterAreSeparated(t *testing.T) {
	t.Parallel()
	f := form(t, 2)
	const rounds, checked = 50, 10
	begin := time.Now().Add(-rounds * time.Minute).Unix()
	for round := range int64(rounds) {
		for database, level := range []int64{0, 0, 1, 2, 3, 4} {
			line := fmt.Sprintf("nginx requests=%d %d", 1+level*100_000+10*round, begin+60*round+10*level)
			expectStatus(t, f.Nodes[round%3].Client, http.StatusNoContent, http.MethodPost,
				fmt.Sprintf("/write?precision=s&db=d%d", database), line)
		}
	}
	var got node.Aggregate
	must(t, f.Nodes[0].Client.Get(t.Context(), "/aggregate", &got, "metric", "nginx_requests", "agg", "increase",
		"from", time.Unix(begin+60*(rounds-checked), 0).UTC().Format(time.RFC3339)))
	if increase := *got.Aggregations["increase"]; increase != 5*10*checked {
		t.Errorf("five counters grew by %v in the last rounds, want %d", increase, 5*10*checked)
	}
}
