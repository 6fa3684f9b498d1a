package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/application/importing/upload"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fake is a server with canned responses by "METHOD /path". A response begins with its status unless that is 200.
type fake struct {
	t        *testing.T
	results  map[string]string
	requests []string // with query and body
	keys     []string
	header   http.Header // of each response
}

// ServeHTTP implements http.Handler.
func (f *fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer t0ken" {
		f.t.Errorf("%s: Authorization %q", r.URL, r.Header.Get("Authorization"))
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		f.t.Error(err)
	}
	f.requests = append(f.requests, strings.TrimSpace(r.Method+" "+r.URL.RequestURI()+" "+string(body)))
	f.keys = append(f.keys, r.Header.Get("Idempotency-Key"))
	response, known := f.results[r.Method+" "+r.URL.EscapedPath()]
	if exact, is := f.results[r.Method+" "+r.URL.Path+"?agg="+r.URL.Query().Get("agg")]; is {
		response = exact
	}
	if !known {
		f.t.Errorf("unexpected %s %s", r.Method, r.URL)
	}
	w.Header()["Content-Type"] = nil // or net/http would guess a wrong one
	maps.Copy(w.Header(), f.header)
	for status, text := range map[int]string{
		202: "202 ", 204: "204 ", 400: "400 ", 403: "403 ", 404: "404 ", 409: "409 ", 422: "422 ", 503: "503 ",
		504: "504 ",
	} {
		if rest, is := strings.CutPrefix(response, text); is {
			w.WriteHeader(status)
			response = rest
		}
	}
	_, _ = io.WriteString(w, response)
}

// run executes a command line against the server.
func (f *fake) run(args ...string) (code int, out, errs string) {
	f.t.Helper()
	server := httptest.NewServer(f)
	defer server.Close()
	f.requests, f.keys = nil, nil
	var stdout, stderr bytes.Buffer
	program := cli.Program{
		Groups: []string{Data, Cluster},
		Commands: All(func(cli.ConnectionFlags) (client.Server, error) {
			return client.Server{URL: server.URL + "/", Token: "t0ken"}, nil
		}, parseRules, upload.New, overlap.New, []byte("groups: []")),
	}
	code = cli.Run(f.t.Context(), args, program, &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

// expect runs a command line, and compares its output and requests.
func (f *fake) expect(line string, code int, out string, requests ...string) {
	f.t.Helper()
	got, stdout, stderr := f.run(strings.Fields(line)...)
	if got != code || code == 0 && strings.TrimSpace(stdout) != strings.TrimSpace(out) ||
		code != 0 && !strings.Contains(stderr, out) {
		f.t.Errorf("%s: exit code %d, want %d\n%s%s\nwant\n%s", line, got, code, stdout, stderr, out)
	}
	if strings.Join(f.requests, "\n") != strings.Join(requests, "\n") {
		f.t.Errorf("%s: requested\n%s\nwant\n%s", line, strings.Join(f.requests, "\n"), strings.Join(requests, "\n"))
	}
}

const clusterJSON = `{"retention":{"default":"30d","rules":[]},"nodes":[
{"id":"a","role":"control","address":"a:1","state":"alive","version":"v1","disk_free_bytes":1610612736,"clock_offset_ms":-3},
{"id":"b","role":"worker","address":"b:1","state":"silent","disk_free_bytes":null}],
"shards":[{"leader":"a","replicas":[{"node":"a","lag":0},{"node":"b","lag":7}]},{"leader":null,"replicas":[{"node":"a"}]}]}`

func TestStatus(t *testing.T) {
	f := &fake{
		t:       t,
		results: map[string]string{"GET /health": `{"node_id":"a","status":"healthy"}`, "GET /cluster": clusterJSON},
	}
	const want = `DEGRADED   2 nodes (1 unreachable), 2 shards with 1 to 2 replicas, samples are kept for 30d

NODE  ROLE     STATE        VERSION  ADDRESS  COPIES  LEADS  LAG  DISK FREE  CLOCK
a     control  alive        v1       a:1           2      1    0    1.5 GiB  -3ms
b     worker   unreachable           b:1           1      0    7          -  -`
	if _, out, _ := f.run("status", "-o", "table"); strings.TrimSpace(out) != want {
		t.Errorf("got\n%s\nwant\n%s", out, want)
	}
	f.expect("status", 1, "no recent report of b", "GET /health", "GET /cluster")
	f.expect("node ls -o csv", 0, `node,role,state,version,address,copies,leads,lag,disk_free,clock
a,control,alive,v1,a:1,2,1,0,1610612736,-3
b,worker,silent,,b:1,1,0,7,,`, "GET /cluster")
	f.results["GET /health"] = `503 {"node_id":"a","status":"degraded","problems":[{"code":"disk_full","message":"the disk is ` +
		`full","since":"2026-01-02T03:04:05Z"}]}`
	f.expect("status", 1, "the cluster is degraded", "GET /health", "GET /cluster")
	if _, out, _ := f.run("status", "--output", "table"); !strings.Contains(out,
		"since 2026-01-02 03:04: the disk is full (docs/reference/health.md#disk_full)") {
		t.Errorf("no problem in %s", out)
	}
	f.results["GET /health"] = `{"node_id":"a","status":"degraded","problems":[{"code":"under_replicated","message":"too few"},` +
		`{"code":"nodes_silent","message":"b is down"}]}`
	_, out, _ := f.run("status", "--output", "table")
	if above, below, _ := strings.Cut(out, "NODE"); !strings.Contains(above, "b is down") ||
		!strings.Contains(below, "too few") {
		t.Errorf("the node that is down does not come first in %s", out)
	}
}

func TestStatusShowsSealedFiles(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /health": `{"node_id":"a","status":"healthy"}`,
		"GET /cluster": `{"nodes":[{"id":"a","version":"v1","sealed":{"files":2,"bytes":4096,"scrubbed_bytes":1024,
			"seal_backlog_bytes":2048,"erase_backlog_bytes":3072}},{"id":"b","version":"v1"}]}`,
	}}
	want := `

NODE  SEALED FILES  SEALED  SCRUBBED  TO SEAL  TO ERASE
a                2   4 KiB     1 KiB    2 KiB     3 KiB
`
	if code, out, _ := f.run("status", "-o", "table"); code != 0 || !strings.HasSuffix(out, want) {
		t.Errorf("exit code %d, want 0 and the sealed files of a:\n%s", code, out)
	}
}

func TestVerifyNamesDays(t *testing.T) {
	many := strings.Repeat(`"2026-01-05",`, daysShownMax+1) + `"2026-01-05"`
	f := &fake{t: t, results: map[string]string{"GET /cluster/verify": `{"result":"different","shards":[
		{"shard":0},{"shard":1,"differing_days":["2026-01-02","2026-01-04"]},{"shard":2,"differing_days":[` + many + `]}]}`}}
	for _, want := range []string{"different; shard 1 on 2026-01-02, 2026-01-04; shard 2 on", "-05 and 2 more days"} {
		f.expect("verify", 1, want, "GET /cluster/verify?timeout=15m0s")
	}
}

func TestStatusCoversAllNodes(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /health": `{"status":"healthy","node_id":"a"}`,
		"GET /cluster": `{"nodes":[{"id":"a","problems":{"disk_full":"outdated"}},
			{"id":"b","version":"v1","problems":{"rules_failing":"rules fail"}}]}`,
	}}
	code, out, _ := f.run("status", "-o", "table")
	if code != 1 || !strings.HasPrefix(out, "DEGRADED") ||
		!strings.Contains(out, "on b: rules fail (docs/reference/health.md#rules_failing)") ||
		strings.Contains(out, "outdated") {
		t.Errorf("exit code %d, want 1 and only the problem of b:\n%s", code, out)
	}
}

func TestStatusOfAWaitingNode(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /health":  `503 {"node_id":"a","status":"starting","message":"a is starting: it waits for b"}`,
		"GET /cluster": `503 {"error":{"code":"starting","message":"the node is starting"}}`,
	}}
	f.expect("status", 1, "it waits for b", "GET /health", "GET /cluster")
}

func TestStatusNamesANodeThatHangs(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	c := client.New(client.Server{URL: server.URL})
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := fetchHealth(ctx, c); err == nil || !strings.Contains(err.Error(), server.URL+" did not respond") {
		t.Errorf("fetchHealth: %v, want an error that names the server", err)
	}
}

func TestQuery(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /aggregate": `{"metric":"cpu","groups":[{"tags":{"host":"a"},"aggregations":{"avg":1.23456,"p99":null}},{"tags":{"host":"b"},"aggregations":{"avg":123456.7,"p99":2}}]}`,
	}}
	const request = "GET /aggregate?agg=avg%2Cp99&from=-1h&group_by=host&metric=cpu&tag.az=x&tag.az=y&where=value%3E90"
	const line = "query cpu --agg avg,p99 --by host --since 1h --where >90 --tag az=x --tag az=y"
	f.expect(line, 0, f.results["GET /aggregate"], request)
	f.expect(line+" -o table", 0, "HOST       AVG  P99\na      1.23456    -\nb     123456.7    2", request)
	f.expect(line+" -o csv", 0, "host,avg,p99\na,1.23456,\nb,123456.7,2", request)
	f.results["GET /aggregate"] = `{"windows":[{"start":"2026-01-02T03:00:00Z","aggregations":{"avg":1,"min":1,"max":1,"count":1}}]}`
	f.expect("query cpu --window 1h --from 2026-01-02 -o csv", 0,
		"start,avg,min,max,count\n2026-01-02T03:00:00Z,1,1,1,1", "GET /aggregate?from=2026-01-02&metric=cpu&window=1h")
	f.expect("query cpu --since 2026-01-02 -o csv", 0, "start,avg,min,max,count\n2026-01-02T03:00:00Z,1,1,1,1",
		"GET /aggregate?from=2026-01-02&metric=cpu")
	f.results["GET /aggregate"] = `400 {"error":{"code":"invalid_argument","message":"agg: is \"mode\""}}`
	f.expect("query cpu --agg mode", 2, `agg: is "mode"`, "GET /aggregate?agg=mode&metric=cpu")
	f.expect("query cpu --since 1h --from 2026-01-02", 2, "--since: is given with --from")
	f.expect("query cpu --since soon", 2, "--since: is soon; expected a span")
	f.expect("query cpu --tag host", 2, "host=web-1")
	f.expect("query cpu --watch 1ms", 2, "--watch")
	f.expect("query cpu -o xml", 2, "table, json or csv")
	f.expect("query", 2, "needs METRIC")
}

func TestSQL(t *testing.T) {
	f := &fake{t: t, results: map[string]string{"POST /sql": "host,mean\na,1.23456\n,2\n"}}
	f.expect("sql TABLE/**/cpu -o table", 0, "HOST     MEAN\na     1.23456\n-           2",
		"POST /sql?format=csv TABLE/**/cpu")
	f.expect("sql TABLE/**/cpu -o parquet", 0, f.results["POST /sql"], "POST /sql?format=parquet TABLE/**/cpu")
	f.expect("sql TABLE/**/cpu -o arrow", 0, f.results["POST /sql"], "POST /sql?format=arrow TABLE/**/cpu")
	f.results["POST /sql"] = "explain_key,explain_value\nscan,samples\nphysical_plan,\"one\ntwo\x1b\"\n"
	f.expect("sql EXPLAIN -o table", 0, "samples\none\ntwo\ufffd", "POST /sql?format=csv EXPLAIN")
	f.results["POST /sql"] = `400 {"error":{"code":"invalid_statement","message":"syntax error","position":3}}`
	f.expect("sql TBALE", 2, "syntax error", "POST /sql?format=json TBALE")
	f.expect("sql x -o xml", 2, "table, json or csv")
}

func TestWriteAndRemove(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"POST /metrics": `{"stored":1}`, "GET /health": `{"node_id":"a","time":"2026-01-02T03:04:05Z"}`,
	}}
	f.expect("write a=b=7.5 host=web=1", 0, "stored a=b=7.5 host=web=1",
		`POST /metrics {"metric_name":"a=b","value":7.5,"tags":{"host":"web=1"}}`)
	f.expect("write a=1 --time 2026-01-02T03:04:05Z", 0, "stored a=1",
		`POST /metrics {"metric_name":"a","value":1,"timestamp":"2026-01-02T03:04:05Z"}`)
	f.expect("write a", 2, "NAME=VALUE")
	f.expect("write a=high", 2, "a number")
	f.expect("write a=NaN", 2, "a finite number")
	f.expect("write a=1 host", 2, "NAME=VALUE")
	f.expect("write a=1 --time -1h", 0, "stored a=1", "GET /health",
		`POST /metrics {"metric_name":"a","value":1,"timestamp":"2026-01-02T02:04:05Z"}`)
	f.expect("write a=1 --time 202601", 2, "expected 2026-01 or 1970-01-03T08:16:41Z")
	f.results["POST /metrics"] = `403 {"error":{"code":"missing_scope","message":"the token may only read"}}`
	f.expect("write a=1", 1, "the token may only read", `POST /metrics {"metric_name":"a","value":1}`)
}

// TestRemovePrintsRangeAndCount expects the resolved time range, by the cluster's clock, and the number of samples
// before anything is deleted, and that exactly this range is deleted.
func TestRemovePrintsRangeAndCount(t *testing.T) {
	f := &fake{t: t, header: http.Header{"X-Raftmetrics-Deleted": {"7"}}, results: map[string]string{
		"GET /health":           `{"node_id":"a","time":"2026-01-02T03:04:05Z"}`,
		"GET /aggregate":        `{"aggregations":{"count":6}}`,
		"GET /samples":          `{"metric_name":"a/b","value":1,"timestamp":"2023-01-01T00:00:00Z"}`,
		"GET /metrics/a%2Fb":    `{"metric_name":"a/b","value":3,"timestamp":"2027-01-01T00:00:00Z"}`,
		"DELETE /metrics/a%2Fb": `{"selectors":[{"samples":6,"exact":true}]}`,
	}}
	understood := func(line, want string) {
		t.Helper()
		if _, _, errs := f.run(strings.Fields(line)...); !strings.HasPrefix(errs, want) {
			t.Errorf("%s says %q, want %q", line, errs, want)
		}
	}
	const year, span = "from=2025-01-01T00%3A00%3A00Z&to=2025-12-31T23%3A59%3A59.999999Z", "from 2025-01-01T00:00:00Z to 2025-12-31T23:59:59.999999Z"
	const dryRun = "\nDELETE /metrics/a%2Fb?dry_run=true&"
	counts := "GET /aggregate?agg=count&" + strings.Replace(year, "&", "&metric=a%2Fb&", 1) + dryRun + year
	f.expect("rm a/b --from 2025 --to 2025", 2, "--yes", counts)
	f.expect("rm a/b --from 2025 --to 2025 --yes", 0, "deleted 7 samples of a/b "+span, counts,
		"DELETE /metrics/a%2Fb?"+year)
	understood("rm a/b --from 2025 --to 2025 --yes", "a/b has 6 samples "+span+".")
	understood("rm a/b --yes",
		"a/b has 6 samples from the oldest at 2023-01-01T00:00:00Z to the newest at 2027-01-01T00:00:00Z.")
	f.header = nil
	const to = "to=2025-12-03T03%3A04%3A05Z"
	f.expect("rm a/b --yes --to -30d", 0,
		"deleted the samples of a/b from the oldest at 2023-01-01T00:00:00Z to 2025-12-03T03:04:05Z", "GET /health",
		"GET /aggregate?agg=count&metric=a%2Fb&"+to+dryRun+to, "GET /samples?limit=1&metric=a%2Fb&"+to,
		"DELETE /metrics/a%2Fb?"+to)
	f.expect("rm a/b --yes --from 01/02/2025", 2, "expected 2025-02-01 or 2025-01-02, whichever is meant")
	f.results["GET /aggregate"] = `{"aggregations":{"count":0}}`
	f.results["DELETE /metrics/a%2Fb"] = `{"selectors":[{"exact":true}]}`
	f.expect("rm a/b --from 2025 --to 2025 --yes", 0, "deleted the samples of a/b "+span, counts,
		"DELETE /metrics/a%2Fb?"+year)
	f.expect("rm a/b --from 2025", 0,
		"a/b has no samples in that range, from 2025-01-01T00:00:00Z; nothing was deleted",
		"GET /aggregate?agg=count&from=2025-01-01T00%3A00%3A00Z&metric=a%2Fb"+dryRun+"from=2025-01-01T00%3A00%3A00Z")
	f.results["GET /aggregate"] = `404 {"error":{"code":"metric_not_found","message":"no such metric"}}`
	const whole = "GET /aggregate?agg=count&metric=a%2Fb\nDELETE /metrics/a%2Fb"
	f.expect("rm a/b --yes", 0, "a/b has no visible samples; the deletion applies to those in the archive", whole)
	f.results["DELETE /metrics/a%2Fb"] = f.results["GET /aggregate"]
	f.expect("rm a/b --yes", 1, "no such metric", whole)
}

func TestRemoveByTag(t *testing.T) {
	const preview = `{"selectors":[{"selector":"{host=\"a\"}","series":2,"samples":7,"exact":true,` +
		`"metrics":[{"name":"cpu","series":2,"samples":7}]}]}`
	const all = "POST /api/v1/admin/tsdb/delete_series"
	f := &fake{t: t, results: map[string]string{"DELETE /metrics/cpu": preview, all: `{"data":` + preview + "}"}}
	const dryRun = "DELETE /metrics/cpu?dry_run=true&tag.host=a"
	f.expect("rm cpu --tag host=a", 2, `{host="a"} has 7 samples in 2 series from the oldest to the newest.`, dryRun)
	f.expect("rm cpu --tag host=a --yes", 0, `deleted the samples of {host="a"} from the oldest to the newest`, dryRun,
		"DELETE /metrics/cpu?tag.host=a")
	const form = "match%5B%5D=%7Bhost%3D~%22a%7Cb%22%7D&start=2025-01-01T00%3A00%3A00Z"
	f.expect("rm --tag host=a --tag host=b --from 2025 --yes", 0,
		`deleted the samples of {host="a"} from the oldest to the newest`, all+"?dry_run=true&"+form, all+"?"+form)
	f.results["DELETE /metrics/cpu"] = `{"selectors":[{"selector":"{}","exact":true}]}`
	f.header = http.Header{"X-Raftmetrics-Deleted": {"0"}}
	const nothing = "{} has no series from the oldest to the newest; nothing was deleted"
	f.expect("rm cpu --tag host=a", 0, nothing, dryRun)
	f.expect("rm cpu --tag host=a --yes", 0, nothing, dryRun, "DELETE /metrics/cpu?tag.host=a")
	f.expect("rm --yes", 2, "rm needs METRIC")
	f.expect("rm --tag host --yes", 2, "key=value")
}

func TestYesFalseDoesNotConfirm(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"DELETE /metrics/cpu": "403 ",
		"GET /aggregate":      `{"aggregations":{"count":3}}`, "GET /samples": "", "GET /metrics/cpu": "",
	}}
	f.expect("rm cpu --yes=false", cli.ExitUsage, "--yes", "GET /aggregate?agg=count&metric=cpu",
		"DELETE /metrics/cpu?dry_run=true")
}

func TestLists(t *testing.T) {
	f := &fake{t: t, results: map[string]string{"GET /series": `{"metrics":["cpu","a\u001bb"],"truncated":true}`}}
	f.expect("ls -o table", 0, "METRIC\ncpu\na\ufffdb", "GET /series?list=metrics")
	f.results["GET /series"] = `{"tag_keys":["host"]}`
	f.expect("ls tags --metric cpu -o csv", 0, "tag_key\nhost", "GET /series?list=tag_keys&metric=cpu")
	f.results["GET /series"] = `{"tag_values":["a"]}`
	f.expect("ls tags --key host -o csv", 0, "tag_value\na", "GET /series?key=host&list=tag_values")
	f.results["GET /series"] = `{"series":[{"metric_name":"cpu","tags":{"host":"a"}},{"metric_name":"cpu","tags":{"az":"x"}}]}`
	f.expect("ls series --limit 2 -o csv", 0, "metric,az,host\ncpu,,a\ncpu,x,", "GET /series?limit=2&list=series")
	f.results["GET /series/top"] = `{"metrics":[{"metric_name":"cpu","series":7}]}`
	f.expect("ls --top -o table", 0, "METRIC  SERIES\ncpu          7", "GET /series/top?by=metric")
	f.results["GET /series/top"] = `{"truncated":false,"values":[{"value":"node","series":7}],"exact":true}`
	f.expect("ls --top --key job -o csv", 0, "value,series\nnode,7", "GET /series/top?by=value&key=job")
	f.results["GET /series/top"] = `{"truncated":false,"tags":[{"tag":"host","values":50,"exact":true,"values_per_shard":7}]}`
	f.expect("ls tags --top -o csv", 0, "tag,values_per_shard,values\nhost,7,50", "GET /series/top?by=tag")
	f.expect("ls --top --from -1h", 2, "does not go with --top")
	f.expect("ls nodes", 2, "metrics, tags or series")
	f.expect("ls series --top", 2, "metrics or tags")
	f.expect("ls --top --metric cpu", 2, "ls tags --top --metric NAME")
	f.results["GET /series"] = `{"tag_keys":["az","host"],"tag_values":["a","b"]}` // for both requests
	request := []string{
		"GET /series?list=tag_keys&metric=cpu",
		"GET /series?key=az&limit=100000&list=tag_values&metric=cpu",
		"GET /series?key=host&limit=100000&list=tag_values&metric=cpu",
	}
	f.expect("ls tags --top --metric cpu -o csv", 0, "tag,values\naz,2\nhost,2", request...)
	f.expect("ls tags --top --metric cpu --limit 1", 0, `{"tags":[{"tag":"az","values":2}]}`, request...)
	f.expect("ls tags --top --metric cpu --limit 0", 2, "a number from 1 on")
}

func TestNodeRemovalNamesTheDaysOverTheSizeLimit(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /cluster": `{"retention":{"size":"1GiB"},"nodes":[{"id":"c"}]}`, "DELETE /cluster/nodes/c": "204 ",
	}}
	says := func(backlog, want string) {
		t.Helper()
		f.results["GET /cluster/retention/confirm"] = backlog
		if code, _, errs := f.run("node", "rm", "c"); code != 0 || !strings.Contains(errs, want) {
			t.Errorf("exit code %d and %q, want %q", code, errs, want)
		}
	}
	says(
		`{"samples":0,"over_size":{"first":"2026-01-01","last":"2026-01-08"}}`,
		"from 2026-01-01 to 2026-01-08 no longer fit",
	)
	says(`{"samples":0,"estimated":true}`, "may no longer fit")
	says(`400 {}`, "are unknown")
}

// TestNodeRemovalPrintsRemainingReplicas checks the number of replicas that the other nodes can hold.
func TestNodeRemovalPrintsRemainingReplicas(t *testing.T) {
	f := &fake{t: t, results: map[string]string{"DELETE /cluster/nodes/c": "204 "}}
	says := func(nodes, want string) {
		t.Helper()
		f.results["GET /cluster"] = `{"nodes":[{"id":"c","state":"alive"}` + nodes +
			`],"shards":[{"replicas":[{"node":"a"},{"node":"b"},{"node":"c"}]},{"replicas":[{"node":"c"}]}]}`
		if code, _, errs := f.run("node", "rm", "c", "--yes"); code != 0 || !strings.HasPrefix(errs, want) {
			t.Errorf("exit code %d and %q, want %q", code, errs, want)
		}
	}
	const a, b, d, unreachable = `,{"id":"a","state":"alive"}`, `,{"id":"b","state":"alive"}`, `,{"id":"d","state":"alive"}`, `,{"id":"d","state":"silent"}`
	says(a+b+d,
		"c has 2 replicas. Without it there will be 3 replicas of each sample; writes continue while at most 1 of "+
			"their nodes fails.")
	says(a+b+unreachable,
		"c has 2 replicas. Without it there will be 2 replicas of each sample, not 3, because only 2 other nodes can "+
			"have any; writes stop when one of their nodes fails.")
	says(a,
		"c has 2 replicas. Without it there will be 1 replica of each sample, not 3, because only 1 other node can "+
			"have any; writes stop when one of their nodes fails.")
	says(unreachable, "No node other than c is reachable.")
}

// TestRetentionNeedsConfirmationInScripts runs the command without a terminal.
func TestRetentionNeedsConfirmationInScripts(t *testing.T) {
	server := &fake{t: t, results: map[string]string{
		"GET /cluster/retention": `{"default":"30d","rules":[{"metric":"billing_*","keep":"0"}]}`,
		"PUT /cluster/retention": `{"default":"14d"}`,
	}}
	f := func(args, preview string, wantCode int, wantRemoval bool) {
		t.Helper()
		server.results["POST /cluster/retention/preview"] = preview
		code, _, notes := server.run(strings.Fields("retention set " + args)...)
		if code != wantCode || strings.Contains(notes, "--yes") != (code != 0) ||
			strings.Contains(notes, "removes 'billing_*=0'") != wantRemoval {
			t.Errorf("%s: exit code %d with %q, want %d and a warning: %v", args, code, notes, wantCode, wantRemoval)
		}
	}
	const none, some, unknown = `{"exact":true}`, `{"samples":7,"exact":true}`, `500 {"error":{"code":"internal"}}`
	f("14d", none, 2, true)
	f("14d debug_*=1d --yes", some, 0, true)
	f("14d billing_*=10y", none, 0, false)
	f("14d billing_*=0", some, 2, false)
	f("14d billing_*=0", unknown, 2, false)
	f("720h billing_*=0", some, 0, false) // The present policy has expired them.
	f("1y billing_*=0", unknown, 0, false)
	f("--size 1GiB", `{"estimated":true,"samples":0,"exact":true}`, 0, false)
	f("--size 1GiB", `{"estimated":true,"samples":7,"exact":true}`, 2, false)
}

func TestAdministration(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /cluster":             `{"nodes":[{"id":"a"},{"id":"b"},{"id":"c"}]}`,
		"GET /cluster/retention":   `{"default":"0","rules":[{"metric":"debug_*","keep":"7d"}]}`,
		"PUT /cluster/retention":   `{"default":"30d","rules":[]}`,
		"GET /cluster/verify":      `{"result":"incomplete","shards":[{"shard":0,"result":"incomplete","digests":{"a":"x"},"missing":{"b":"gone"}}]}`,
		"POST /cluster/flush":      `{"flushed":true}`,
		"POST /cluster/rebalance":  `{"moves":[{"group":"shard 1","from":null,"to":"b"}]}`,
		"POST /cluster/nodes":      `{"id":"c","role":"worker","address":"c:1"}`,
		"DELETE /cluster/nodes/c":  `202 {"id":"c","state":"draining","replicas":3}`,
		"GET /queries":             `{"running":[{"id":"r-1","node":"a","caller":"grafana","route":"/aggregate","query":"metric=cpu\u0026where=value%3E90","span":"from=2026-01-01T00:00:00Z","started":"2026-01-02T03:04:05Z","duration_ms":1500}],"slowest":[{"id":"rule-1","node":"a","route":"rule","query":"load + 1 > 5","span":"2026-01-02T03:04:00Z","started":"2026-01-02T03:04:05Z","duration_ms":1500,"samples_read":7}]}`,
		"GET /senders":             `{"senders":[{"id":"9f","job":"shop","by":"start_time","mixed_from":"2026-01-02T03:04:05Z","mixed_to":"2026-01-02T03:05:05Z"},{"id":"db","database":"staging","metric":"orders","selector":"{team=\"a\"}","by":"database","mixed_from":"2026-01-02T03:04:05Z","mixed_to":"2026-01-02T03:05:05Z"}]}`,
		"DELETE /senders/9f":       "204 ",
		"DELETE /senders/db":       "204 ",
		"DELETE /queries/r-1":      "204 ",
		"GET /aggregate?metric=no": "",
	}}
	f.expect("retention show -o table", 0, "METRICS     RETENTION\ndebug_*     7d\nall others  unlimited",
		"GET /cluster/retention")
	f.expect("retention show -o csv", 0, "metrics,kept_for\ndebug_*,7d\nall others,ever", "GET /cluster/retention")
	const preview, policy = "POST /cluster/retention/preview", ` {"default":"30d","rules":[{"metric":"debug_*","keep":"7d"}]}`
	for response, want := range map[string]string{
		`{"samples":0,"exact":true,"spans":[]}`: "No sample would expire.",
		`{"samples":7,"exact":true,"spans":[{"metric":"debug_*","keep":"7d","to":"2026-01-02T03:00:00Z","samples":7}]}`: "debug_*: 7 samples from before 2026-01-02T03:00:00Z will be deleted.",
		`{"samples":7,"exact":false,"spans":[{"metric":"*","keep":"30d","to":"2026-01-02T03:00:00Z","samples":7}]}`:     "*: at least 7 samples from before",
		`404 {"error":{"code":"route_not_found","message":"no ` +
			`such path"}}`: "The number of samples that would expire is unknown",
	} {
		f.results[preview] = response
		f.expect("retention set 30d debug_*=7d --yes -o table", 0, "METRICS     RETENTION\nall others  30d",
			"GET /cluster/retention", preview+policy, "PUT /cluster/retention"+policy)
		if _, _, errs := f.run("retention", "set", "30d", "debug_*=7d", "--yes"); !strings.HasPrefix(errs, want) {
			t.Errorf("%s: says %q, want %q", response, errs, want)
		}
	}
	f.results[preview] = `400 {"error":{"code":"invalid_argument","message":"default: is 30"}}`
	f.expect(
		"retention set 30 --yes",
		2,
		"default: is 30",
		"GET /cluster/retention",
		preview+` {"default":"30","rules":[]}`,
	)
	f.results["GET /cluster/retention"] = `{"default":"9d","rules":[],"size":"1GiB"}`
	f.results[preview] = `{"estimated":true}`
	for args, body := range map[string]string{
		"30d":         ` {"default":"30d","rules":[],"size":"1GiB"}`,
		"--size 2GiB": ` {"default":"9d","rules":[],"size":"2GiB"}`,
	} {
		f.expect("retention set "+args, 0, `{"default":"30d","rules":[]}`,
			"GET /cluster/retention", preview+body, "PUT /cluster/retention"+body)
	}
	f.expect("retention set", 2, "KEEP")
	f.expect("retention set 30d debug", 2, "PATTERN=KEEP")
	const backlog, span = "/cluster/retention/confirm", `"cluster_time":"2026-03-04T05:06:07Z"`
	f.results["GET "+backlog] = `{` + span +
		`,"retention_time":"2026-01-02T03:04:05Z","samples":7,"exact":false,"spans":[
{"metric":"*","keep":"1h","from":"2026-01-02T02:00:00Z","to":"2026-03-04T04:00:00Z","samples":7}]}`
	f.results["POST "+backlog] = "204 "
	f.expect("retention confirm", 2, "--yes", "GET "+backlog)
	f.expect("retention confirm --yes", 0,
		`The cluster's clocks show 2026-03-04T05:06:07Z. Samples are deleted as if it were 2026-01-02T03:04:05Z.
If the clocks are right, these are deleted permanently; they are at least 7 samples:
METRICS  KEPT FOR  FROM                  BEFORE                SAMPLES
*        1h        2026-01-02T02:00:00Z  2026-03-04T04:00:00Z        7
Retention follows the clocks again.`, "GET "+backlog, "POST "+backlog+" {"+span+"}")
	f.expect("verify", 1, "some did not respond", "GET /cluster/verify?timeout=15m0s")
	f.results["GET /cluster/verify"] = `{"equal":false,"result":"incomplete","timed_out":true}`
	f.expect(
		"verify --timeout 2h",
		1,
		"ran out of time; give it more than 2h0m0s",
		"GET /cluster/verify?timeout=2h0m0s",
	)
	f.results["GET /cluster/verify"] = `504 {"error":{"code":"timeout","message":"too slow"}}`
	f.expect("verify --timeout 1s", 1, "ran out of time; give it more than 1s", "GET /cluster/verify?timeout=1s")
	f.expect("verify --timeout 0", 2, "above zero")
	f.expect("flush", 0, "all samples are in the files of every node", "POST /cluster/flush")
	f.expect("rebalance", 0, "1 move began", "POST /cluster/rebalance")
	f.expect("node add c:1", 0, "c (worker) is a member of the cluster, at c:1",
		`POST /cluster/nodes {"address":"c:1"}`)
	f.expect("node rm d", 1, "no node d in the cluster; it has a, b, c", "GET /cluster")
	f.expect("node rm c", 0,
		"c is being removed: it still has 3 replicas to move to other nodes; --wait waits for that",
		"GET /cluster", "DELETE /cluster/nodes/c")
	f.results["DELETE /cluster/nodes/c"] = "204 "
	f.expect("node rm c --wait", 0, "c is removed; its process exits on its own, and its data directory can be deleted",
		"GET /cluster", "DELETE /cluster/nodes/c")
	f.expect("queries -o table", 0,
		"ID   NODE  CALLER   STARTED              TOOK  SAMPLES READ  QUERY\nr-1  a     grafana  2026-01-02 03:04:05  "+
			"1.5s  -             /aggregate?metric=cpu&where=value>90&from=2026-01-01T00:00:00Z", "GET /queries")
	f.expect("queries --slow -o csv", 0,
		"id,node,started,took,samples_read,query,caller\nrule-1,a,2026-01-02T03:04:05Z,1500,7,"+
			"rule at 2026-01-02T03:04:00Z: load + 1 > 5,", "GET /queries")
	f.expect("queries kill r-1", 0, "ended r-1", "DELETE /queries/r-1")
	f.expect("senders -o csv", 0, "id,sender,instance,metric,by,mixed_from,mixed_to,selector\n"+
		"9f,shop,,,start_time,2026-01-02T03:04:05Z,2026-01-02T03:05:05Z,\n"+
		`db,staging,,orders,database,2026-01-02T03:04:05Z,2026-01-02T03:05:05Z,"{team=""a""}"`, "GET /senders")
	f.expect("senders rm 9f", 0, "removed 9f", "GET /senders", "DELETE /senders/9f")
	f.expect("senders rm db", 2, "counters will jump", "GET /senders")
	f.expect("senders rm db --yes", 0, "removed db", "GET /senders", "DELETE /senders/db")
	f.expect("queries end", 2, "unknown command")
}

func TestExport(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /samples": "{}\n", "GET /series": `{"metrics":["a","b"],"series":[{"metric_name":"a"}]}`,
	}}
	const known = "GET /series?list=metrics&metric=a"
	f.expect("export a --since 7d", 0, "{}", known, "GET /samples?from=-7d&metric=a")
	f.expect("export a --since 2025", 0, "{}", known, "GET /samples?from=2025&metric=a")
	f.expect("export a -o csv", 0, "{}", known, "GET /samples?format=csv&metric=a")
	f.expect("export a -o parquet --since 7d --tag host=x", 0, "{}", known,
		"GET /samples?format=parquet&from=-7d&metric=a&tag.host=x")
	f.expect("export --all", 0, "{}\n{}", "GET /series?limit=100000&list=metrics", "GET /samples?metric=a",
		"GET /samples?metric=b")
	f.expect("export --all -o csv", 2, "ndjson")
	f.expect("export", 2, "the name of a metric, or --all")
	f.expect("export a --all", 2, "the name of a metric, or --all")
	f.expect("export a --spreadsheet", 2, "without -o csv")
	f.results["GET /samples"] = "timestamp,value,host\n2026-01-02T03:04:05Z,-1,=1+1\n2026-01-02T03:04:05Z,2,\"a,b\"\n"
	f.expect("export a -o csv --spreadsheet", 0,
		"timestamp,value,host\n2026-01-02T03:04:05Z,-1,'=1+1\n2026-01-02T03:04:05Z,2,\"a,b\"",
		known, "GET /samples?format=csv&metric=a")
	f.results["GET /series"] = `{"series":[]}`
	f.expect("export nosuch", 1, `no metric is called "nosuch"`, "GET /series?list=metrics&metric=nosuch")
	const recent = "GET /series?from=-1h&limit=100000&list=metrics"
	f.expect("export --all --since 1h", 0, "", recent)
}

// TestExportPaginates exports more samples and metrics than fit into one response.
func TestExportPaginates(t *testing.T) {
	was, wasListed := pageSamples, listedMax
	defer func() { pageSamples, listedMax = was, wasListed }()
	pageSamples, listedMax = 2, 3
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		names := []string{"a", "a b", "a.b", "ab", "b", "b1", "ü", "üb"}
		switch r.URL.Path {
		case "/series":
			_ = json.NewEncoder(w).
				Encode(map[string]any{"metrics": names[:listedMax], "series": []map[string]string{{}}})
		case "/api/v1/label/__name__/values":
			selectors, err := parser.NewParser(parser.Options{}).ParseMetricSelector(q.Get("match[]"))
			if err != nil {
				t.Error(err)
			}
			names = slices.DeleteFunc(names, func(name string) bool { return !selectors[0].Matches(name) })
			_ = json.NewEncoder(w).Encode(map[string]any{"data": names[:min(listedMax, len(names))]})
		case "/samples":
			w.Header().Set("Content-Type", "application/x-ndjson")
			first := 0
			if q.Has("limit") {
				first, _ = strconv.Atoi(q.Get("cursor"))
				if first < 4 {
					w.Header()["X-RaftMetrics-Next"] = []string{strconv.Itoa(first + 2)}
				}
			} else if q.Get("metric") == "b" {
				w.WriteHeader(http.StatusUnprocessableEntity)
				_, _ = io.WriteString(w, `{"error":{"code":"too_many_samples","message":"there are more"}}`)
				return
			}
			_, _ = fmt.Fprintf(w, "timestamp\n%s%d\n", q.Get("metric"), first)
		}
	}))
	defer server.Close()
	for line, want := range map[string]string{
		"export --all":    "a0 a b0 a.b0 ab0 b0 b2 b4 b10 ü0 üb0",
		"export b -o csv": "b0 b2 b4",
	} {
		var out, errs bytes.Buffer
		program := cli.Program{
			Groups: []string{Data, Cluster}, Commands: All(func(cli.ConnectionFlags) (client.Server, error) {
				return client.Server{URL: server.URL}, nil
			}, parseRules, upload.New, overlap.New, nil),
		}
		code := cli.Run(t.Context(), strings.Fields(line), program, &out, &errs)
		if got := strings.Join(strings.Split(strings.TrimSpace(out.String()), "\n"), " "); code != 0 ||
			strings.ReplaceAll(got, "timestamp ", "") != strings.ReplaceAll(want, "timestamp ", "") ||
			strings.Contains(line, "csv") && strings.Count(got, "timestamp") != 1 {
			t.Errorf("%s: exit code %d, %s %s, want %s", line, code, got, errs.String(), want)
		}
	}
}

func TestCompletion(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /series": `{"metrics":["cpu_user","load","cpu_system"],"tag_keys":["host"]}`, "GET /cluster": clusterJSON,
	}}
	f.expect("__complete query cpu", 0, "cpu_user\ncpu_system\n:4", "GET /series?limit=100000&list=metrics")
	f.expect("__complete query cpu --by h", 0, "host\n:4", "GET /series?list=tag_keys&metric=cpu")
	f.expect("__complete query cpu --by az,h", 0, "az,host\n:4", "GET /series?list=tag_keys&metric=cpu")
	f.expect("__complete query cpu --tag h", 0, "host=\n:6", "GET /series?list=tag_keys&metric=cpu")
	f.expect("__complete query cpu --agg avg,s", 0,
		"avg,sum\navg,stddev\navg,share\navg,share_of_count\navg,share_of_sum\n:4")
	f.expect("__complete ls --output c", 0, "csv\n:4")
	f.results["GET /series"] = `{"tag_values":["a\u001b[2J","a\nb","a\tb","a\u202e","a ü"]}`
	if _, out, _ := f.run("__complete", "query", "cpu", "--tag", "host=a"); out != "host=a ü\n:4\n" {
		t.Errorf("%q, want no value with a control character", out)
	}
	f.results["GET /series"] = `403 {}`
	f.expect("__complete query cpu", 0, ":4", "GET /series?limit=100000&list=metrics")
	if code, out, _ := f.run("__complete", "node", "rm", ""); code != 0 || out != "a\nb\n:4\n" {
		t.Errorf("nodes: %d %s", code, out)
	}
}

func TestNoServer(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	var out, errs bytes.Buffer
	program := cli.Program{
		Groups: []string{Data, Cluster}, Commands: All(func(cli.ConnectionFlags) (client.Server, error) {
			return client.Server{URL: server.URL}, nil
		}, parseRules, upload.New, overlap.New, nil),
	}
	if code := cli.Run(t.Context(), []string{"status"}, program, &out, &errs); code != 1 ||
		!strings.Contains(errs.String(), "no server responds at "+server.URL) {
		t.Errorf("%d %s", code, errs.String())
	}
}

func TestHelpHasOnlyOwnOptions(t *testing.T) {
	f := &fake{t: t}
	for _, c := range All(nil, parseRules, upload.New, overlap.New, nil) {
		_, out, _ := f.run(c.Name(), "--help")
		if strings.Contains(out, "DATA_DIR") || len(c.Commands()) == 0 && !strings.Contains(out, "--server URL") {
			t.Errorf("%s --help: %s", c.Name(), out)
		}
	}
}

// TestMissingNames checks that unknown names are reported with a suggestion, and that the output is unchanged.
func TestMissingNames(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /aggregate":         `{"aggregations":{"avg":null,"count":0}}`,
		"GET /series":            `{"metrics":["cpu_usage","mem"],"tag_keys":["host","zone"],"tag_values":["web-1","db"],"truncated":false}`,
		"GET /metrics/cpu_usage": `{"metric_name":"cpu_usage","timestamp":"2025-01-02T03:04:05Z"}`,
	}}
	for line, want := range map[string]string{
		"query cpu_usage --tag host=wbe-1 -o json": "no series of cpu_usage has the tag host=wbe-1; " +
			"the nearest is web-1\n",
		"query cpu_usage --tag hots=a --by zoen -o json": "no series of cpu_usage has the tag zoen; " +
			"the nearest is zone\n", // The server warns of hots.
		"query cpu_usage --tag host=db --tag zone=q -o json": "no series of cpu_usage has the tag zone=q; " +
			"the nearest is db\n",
		"query cpu_usage --tag host=db -o json": "",
		"query cpu_usage --from 2026 -o json": "no such samples in this time; " +
			"the newest of cpu_usage is of 2025-01-02T03:04:05Z\n",
	} {
		if code, out, errs := f.run(strings.Fields(line)...); code != 0 || out != f.results["GET /aggregate"] ||
			errs != want {
			t.Errorf("%s: exit code %d\n%s%s\nwant\n%s", line, code, out, errs, want)
		}
	}
	f.results["GET /aggregate"] = `{"aggregations":{"sum":0}}`
	for _, count := range []string{"0", "2"} {
		f.results["GET /aggregate?agg=count"] = `{"aggregations":{"count":` + count + `}}`
		_, _, errs := f.run("query", "cpu_usage", "--agg", "sum", "--from", "2026")
		if strings.Contains(errs, "no such samples") != (count == "0") {
			t.Errorf("a sum of 0 over %s samples: %q", count, errs)
		}
	}
	f.results["GET /aggregate"] = `404 {"error":{"code":"metric_not_found","message":"no such metric"}}`
	if code, _, errs := f.run("query", "cpu_usege"); code != 1 ||
		!strings.Contains(errs, `there is no metric "cpu_usege"; the nearest is cpu_usage`) {
		t.Errorf("exit code %d: %s", code, errs)
	}
	if code, _, errs := f.run("query", "rate(mem[5m])"); code != 1 ||
		!strings.Contains(errs, "`raftmetrics promql` evaluates expressions") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	if code, _, errs := f.run("query", "temperature"); code != 1 ||
		!strings.Contains(errs, "there is no metric \"temperature\"; `raftmetrics ls` lists the metrics") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	// A listed metric is not its own suggestion.
	if code, _, errs := f.run("query", "mem"); code != 1 || !strings.Contains(errs, "no such metric") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}

func parseRules(file string, text []byte) ([]rule.Group, error) {
	if bytes.HasPrefix(text, []byte("wrong")) {
		return nil, errors.New(file + ": line 1 is wrong")
	}
	return []rule.Group{{Name: "g", Rules: []rule.Rule{{}, {}, {Alert: "Slow", Expression: string(text)}}}}, nil
}
