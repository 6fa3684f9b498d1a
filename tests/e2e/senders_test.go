package e2e

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// The login of all senders. The password is a token with the scope write.
const (
	senderPassword = "sender-token-0123456789"
	senderLogin    = "u=agent&p=" + senderPassword
	senderToken    = "Token " + senderPassword
	senderPair     = "Token agent:" + senderPassword
)

var senderBasic = "Basic " + base64.StdEncoding.EncodeToString([]byte("agent:"+senderPassword))

// senderRequest is a request as a sender's source makes it. In the body, {m} is the measurement, and {s}, {ms} and {ns}
// are the time.
type senderRequest struct {
	line          string // method and target
	authorization string
	body          string
	status        int
	has           string // what the sender needs in the response's body or version header
	// later says that InfluxDB 1.6 lacks the request, or treats it unlike later versions.
	later bool
	// unsupported says that InfluxDB serves the request, and that the sender goes on without it.
	unsupported bool
}

// sender is a program in one of its modes. Its requests store one sample with the value 1, and one with 2.
type sender struct {
	name     string
	requests []senderRequest
}

func senderLines(timestamp string) string {
	return "{m},host=a value=1" + timestamp + "\n{m},host=b value=2" + timestamp + "\n"
}

func writeV1(query, authorization, timestamp string) senderRequest {
	return senderRequest{
		line: "POST /write?db=home" + query, authorization: authorization, body: senderLines(timestamp), status: 204,
	}
}

func writeV2(query, authorization, timestamp string) senderRequest {
	return senderRequest{
		line: "POST /api/v2/write?" + query, authorization: authorization, body: senderLines(timestamp), status: 204,
		later: true,
	}
}

// lineSenders are those of docs/api/senders.md that send line protocol.
func lineSenders() []sender {
	const bucket = "org=home&bucket=home"
	var (
		health = senderRequest{
			line: "GET /health", authorization: senderToken, status: 200, has: `"status":"pass"`, later: true,
		}
		verbosePing = senderRequest{line: "GET /ping?verbose=true&" + senderLogin, status: 200, later: true}
		create      = senderRequest{line: "POST /query?q=CREATE+DATABASE+home", authorization: senderBasic, status: 200}
	)
	return []sender{
		{"Telegraf", []senderRequest{create, writeV1("", senderBasic, " {ns}")}},
		{"Home Assistant 1", []senderRequest{
			{line: "POST /write?db=home", authorization: senderBasic, body: "\n", status: 204},
			writeV1("", senderBasic, " {ns}"),
		}},
		{"Home Assistant 2", []senderRequest{
			{line: "POST /api/v2/write?precision=ns&" + bucket, authorization: senderToken, status: 204, later: true},
			writeV2("precision=ns&"+bucket, senderToken, " {ns}"),
		}},
		{"Proxmox VE", []senderRequest{health, writeV2(bucket, senderToken, " {ns}")}},
		{"Node-RED 1.x", []senderRequest{writeV1("&precision=n&rp=&"+senderLogin, "", "")}},
		{"Node-RED 1.8-flux", []senderRequest{writeV2("org=&bucket=home%2Fautogen&precision=ms", senderPair, " {ms}")}},
		{"Node-RED 2.0", []senderRequest{writeV2("precision=ms&"+bucket, senderToken, " {ms}")}},
		{"evcc", []senderRequest{writeV2("org=&bucket=home&precision=s", senderPair, " {s}")}},
		{"JMeter", []senderRequest{writeV2(bucket, senderToken, " {ns}")}},
		{"k6", []senderRequest{create, writeV1("&consistency=&precision=ns&rp=", senderBasic, " {ns}")}},
		{"Micrometer", []senderRequest{create, writeV1("&consistency=one&precision=ms", senderBasic, " {ms}")}},
		{"Tasmota", []senderRequest{verbosePing, writeV1("&"+senderLogin, senderToken, "")}},
		{"Tasmota with an empty value", []senderRequest{verbosePing, {
			line: "POST /write?db=home&" + senderLogin, authorization: senderToken,
			body:   "{m},host=a value=1\n{m},host=c value=\n{m},host=b value=2",
			status: 400, has: "partial write",
		}}},
		{"Arduino 1", []senderRequest{verbosePing, writeV1("&"+senderLogin, "", "")}},
		{"Arduino 2", []senderRequest{health, writeV2(bucket, senderToken, "")}},
		{"Icinga InfluxdbWriter", []senderRequest{writeV1("&precision=s&"+senderLogin, "", " {s}")}},
		{"Icinga Influxdb2Writer", []senderRequest{writeV2("precision=s&"+bucket, senderToken, " {s}")}},
		{"Glances influxdb", []senderRequest{
			{line: "GET /query?q=SHOW+DATABASES&db=home", authorization: senderBasic, status: 200, has: `["home"]`},
			writeV1("&precision=s", senderBasic, ""),
		}},
		{"Glances influxdb2", []senderRequest{health, writeV2("precision=ns&"+bucket, senderToken, "")}},
		{"openHAB V1", []senderRequest{
			{line: "GET /ping", authorization: senderBasic, status: 204, has: "1."},
			writeV1("&rp=autogen&precision=n&consistency=one", senderBasic, " {ns}"),
		}},
		{"openHAB V2", []senderRequest{
			{line: "GET /ready", authorization: senderToken, status: 200, has: `"status":"ready"`, later: true},
			writeV2("precision=ms&"+bucket, senderToken, " {ms}"),
		}},
		{"ioBroker 1.x", []senderRequest{
			{line: "GET /query?q=show+databases&" + senderLogin, status: 200, has: `"columns":["name"]`},
			{line: "POST /query?q=create+database+%22home%22&" + senderLogin, status: 200},
			{line: "GET /query?q=SHOW+RETENTION+POLICIES+ON+home&" + senderLogin, status: 400, unsupported: true},
			{line: "GET /ping", status: 204},
			writeV1("&precision=ms&"+senderLogin, "", " {ms}"),
		}},
		{"ioBroker 2.x", ioBroker2(writeV2("precision=ms&"+bucket, senderToken, " {ms}"))},
		{"Unpoller", []senderRequest{writeV1("&consistency=&precision=ns&rp=", senderBasic, " {ns}")}},
		{"Speedtest Tracker", []senderRequest{writeV2("precision=s&"+bucket, senderToken, " {s}")}},
	}
}

// ioBroker2 returns the requests of an adapter that must find or create its bucket, and only logs the other failures.
func ioBroker2(write senderRequest) []senderRequest {
	const id = "0000000000000001"
	requests := []senderRequest{
		{line: "GET /api/v2/orgs?org=home", status: 200, has: `"orgs":[{"id":"` + id},
		{line: "GET /api/v2/buckets?orgID=" + id, status: 200, has: `"buckets":[`},
		{line: "POST /api/v2/buckets", body: `{"orgID":"` + id + `","name":"home"}`, status: 201, has: `"id":"` + id},
		{line: "GET /api/v2/buckets/" + id, status: 404, unsupported: true},
		{line: "PATCH /api/v2/buckets/" + id, body: `{"retentionRules":[]}`, status: 404, unsupported: true},
		{line: "POST /api/v2/query?org=home", body: `{"query":"buckets()"}`, status: 400, unsupported: true},
	}
	for i := range requests {
		requests[i].authorization = senderToken
		requests[i].later = true
	}
	return append(requests, write)
}

// send makes the request, and checks the response.
func (r senderRequest) send(t *testing.T, c *node.Client, measurement string) {
	t.Helper()
	now := time.Now()
	body := strings.NewReplacer(
		"{m}", measurement,
		"{s}", strconv.FormatInt(now.Unix(), 10),
		"{ms}", strconv.FormatInt(now.UnixMilli(), 10),
		"{ns}", strconv.FormatInt(now.UnixNano(), 10),
	).Replace(r.body)
	method, target, _ := strings.Cut(r.line, " ")
	response := do(t, c, r.status, method, target, body, "Authorization", r.authorization)
	if got := cmp.Or(response.Body, response.Header.Get("X-Influxdb-Version")); !strings.Contains(got, r.has) {
		t.Errorf("%s: %s, want %s", r.line, got, r.has)
	}
}

// TestSendersConnect sends each sender's requests in order, with a token that may only write.
func TestSendersConnect(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	content := "me admin " + node.Token + "\nagent write " + senderPassword + "\n"
	if err := os.WriteFile(tokens, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	c := connect(t, start(t, t.TempDir(), "TOKENS_FILE="+tokens, "SHARDS=2"))
	for i, s := range lineSenders() {
		t.Run(s.name, func(t *testing.T) {
			measurement := fmt.Sprint("sender", i)
			for _, request := range s.requests {
				request.send(t, c, measurement)
			}
			stored := do(t, c, http.StatusOK, http.MethodGet, "/aggregate?agg=count,sum&metric="+measurement, "")
			if !strings.Contains(stored.Body, `{"count":2,"sum":3}`) {
				t.Errorf("stored %s, want 2 samples with the sum 3", stored.Body)
			}
		})
	}
}
