package commands

import (
	"strings"
	"testing"
)

func TestOpenMetricsExport(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /series": `{"metrics":["m"]}`, "GET /health": `{"time":"1970-01-01T00:00:00.001Z"}`,
		"GET /aggregate": `{"aggregations":{"count":3}}`,
		"GET /api/v1/query": `{"warnings":["ties"],"data":{"result":[
{"metric":{"__name__":"m","le":"1"},"values":[[2,"NaN"]],"histograms":[[3,{}]]},
{"metric":{"__name__":"m","le":"1.0"},"values":[[1.5,"7"]]}]}}`,
	}}
	args := strings.Fields("export --all -o openmetrics --short-bounds")
	code, out, errs := f.run(args...)
	if code != 1 || out != "m{le=\"1\"} 7 1.5\nm{le=\"1\"} NaN 2\n# EOF\n" || !strings.Contains(errs, "ties") ||
		!strings.Contains(errs, "native histograms of m") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}

	f.results["GET /aggregate"] = `{"aggregations":{"count":1000000}}`
	f.run(args...)
	for _, end := range []string{"00Z", "00.001Z"} {
		if all := strings.Join(f.requests, "\n"); strings.Count(all, "%5B1ms%5D&time=1970-01-01T00%3A00%3A"+end) != 1 {
			t.Errorf("want one query for the half until %s:\n%s", end, all)
		}
	}

	f.results["GET /api/v1/query"] = `422 {"errorType":"execution","error":"too large"}`
	if code, out, errs := f.run(args...); code != 1 || out != "" || !strings.Contains(errs, "too large") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}
