package commands

import (
	"strings"
	"testing"
)

func TestPromQL(t *testing.T) {
	const now = "POST /api/v1/query "
	f := &fake{t: t, results: map[string]string{
		"POST /api/v1/query": `{"status":"success","data":{"resultType":"vector","result":[
{"metric":{"__name__":"cpu","host":"a"},"value":[1.5,"2.5"]},{"metric":{"host":"b"},"value":[1.5,"+Inf"]},{"metric":{"zone":"c"},"histogram":[1.5,{"count":"3","sum":"4.5","buckets":[]}]}]}}`,
		"GET /health": `{"node_id":"a","time":"2026-01-02T03:04:05Z"}`,
	}}
	f.expect("promql up", 0, f.results["POST /api/v1/query"], now+"query=up")
	f.expect("promql up -o csv", 0, "metric,host,zone,value\ncpu,a,,2.5\n,b,,+Inf\n,,c,\"histogram: count 3, sum 4.5\"",
		now+"query=up")
	f.results["POST /api/v1/query"] = `{"status":"success","data":{"resultType":"scalar","result":[1767323045,"7"]}}`
	f.expect("promql 7 --time 2026-01-02T03:04:05Z -o csv", 0, "value\n7", now+"query=7&time=1767323045.000")
	f.results["POST /api/v1/query_range"] = `{"status":"success","data":{"resultType":"matrix","result":[{"metric":{"host":"a"},"values":[[1767319445,"1"],[1767319505,"2"]]}]}}`
	const span = "GET /health\nPOST /api/v1/query_range end=1767323045.000&query=up&start=1767319445.000&step="
	f.expect("promql up --since 1h --step 10m -o csv", 0,
		"host,time,value\na,2026-01-02T02:04:05Z,1\na,2026-01-02T02:05:05Z,2", "GET /health", span+"600")
	f.expect("promql up --since 1h -o csv", 0, "host,time,value\na,2026-01-02T02:04:05Z,1\na,2026-01-02T02:05:05Z,2",
		"GET /health", span+"60")
	f.results["POST /api/v1/query"], f.results["GET /series"] = `{"data":{"resultType":"vector","result":[]}}`,
		`{"metrics":["Load","up"]}`
	if _, _, notes := f.run("promql", "up-load", "-o", "csv"); !strings.Contains(notes,
		"there is no metric load; the nearest is Load") {
		t.Errorf("an unknown metric gives %q", notes)
	}
	f.results["GET /metrics/up"] = `{"metric_name":"up","value":1,"timestamp":"2026-01-02T02:58:00Z"}`
	for expression, want := range map[string]string{
		"sum(up)": "the newest sample of up is of 2026-01-02T02:58:00Z", "rate(up[1h])": "no series match\n",
		"up offset 1d": "no series match\n",
	} {
		if _, _, notes := f.run("promql", expression, "-o", "csv"); !strings.Contains(notes, want) {
			t.Errorf("%s gives %q, want %q", expression, notes, want)
		}
	}
	f.expect("promql up --step 5m", 2, "--step: is given without a start time")
	f.expect("promql up --since 1h --step soon", 2, "--step: is soon", "GET /health", "GET /health")
	f.expect("promql up --since 1h --time 2026", 2, "--time: is given with a range")
	f.results["POST /api/v1/query"] = `400 {"status":"error","errorType":"bad_data","error":"unexpected end of input"}`
	f.expect("promql up(", 2, "raftmetrics: unexpected end of input", now+"query=up%28")
}
