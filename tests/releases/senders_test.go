package releases

import (
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// collisionRounds is how often the senders of collidingWrites write until the release has separated all of them.
const collisionRounds = 4

// storeSenders has the release separate senders in each way. It returns further writes of those senders. Sent again,
// these writes change nothing, unless the list of separated senders is lost.
func (s *server) storeSenders(t *testing.T) (later []string) {
	t.Helper()
	for round := range int64(collisionRounds) {
		s.succeed(t, collidingWrites(round)...)
	}
	c := node.NewClient(s.url, 1)
	defer c.Close()
	var list struct{ Senders []struct{ By string } }
	must(t, c.Get(t.Context(), "/senders", &list))
	separations := map[string]bool{}
	for _, sender := range list.Senders {
		separations[sender.By] = true
	}
	if !separations["attributes"] || !separations["start_time"] || !separations["database"] {
		t.Fatalf("the release has separated senders by %v, want attributes, start_time and database", separations)
	}
	return collidingWrites(collisionRounds)
}

// collidingWrites returns one write of each of six senders. Each pair of senders shares a counter: two hosts with one
// job and instance, two processes without a job that differ only in their start times, and two databases.
func collidingWrites(round int64) (requests []string) {
	const hourMillis = 3_600_000
	for sender, name := range []string{"a", "b"} {
		at := localMillis + round*60_000 + int64(sender)*30_000
		total := int64(1000*(1-sender)) + round
		host := `{"key":"service.name","value":{"stringValue":"shop"}},` +
			`{"key":"service.instance.id","value":{"stringValue":"1"}},` +
			`{"key":"host.name","value":{"stringValue":"` + name + `"}}`
		requests = append(requests,
			cumulativeWrite("checkouts", host, localMillis-hourMillis, at, total),
			cumulativeWrite("tasks", "", localMillis-int64(sender+1)*hourMillis, at, total),
			fmt.Sprintf("%s%s&precision=ms\nmeter value=%d %d", databaseWrite, name, total, at))
	}
	return requests
}

// databaseWrite begins a write of line protocol to a named database.
const databaseWrite = "POST /write?db="

// cumulativeWrite returns an OTLP write of one point of a counter. attributes are those of its resource, in JSON.
func cumulativeWrite(name, attributes string, startMillis, atMillis, total int64) string {
	return "POST /v1/metrics\nContent-Type: application/json\n" + fmt.Sprintf(
		`{"resourceMetrics":[{"resource":{"attributes":[%s]},"scopeMetrics":[{"scope":{"name":"worker"},"metrics":[`+
			`{"name":%q,"sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":[`+
			`{"startTimeUnixNano":"%d","timeUnixNano":"%d","asDouble":%d}]}}]}]}]}`,
		attributes, name, startMillis*1e6, atMillis*1e6, total)
}
