package commands

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/tsdb"
)

// blockOf returns a data directory with one sample of each series, in a block.
func blockOf(t *testing.T, series ...string) string {
	t.Helper()
	path := t.TempDir()
	w, err := tsdb.NewBlockWriter(slog.New(slog.DiscardHandler), path, tsdb.DefaultBlockDuration)
	if err != nil {
		t.Fatal(err)
	}
	a := w.Appender(t.Context())
	for _, text := range series {
		set, invalid := parser.NewParser(parser.Options{}).ParseMetric(text)
		if _, err := a.Append(0, set, 0, 1); err != nil {
			t.Fatal(invalid, err)
		}
	}
	committed := a.Commit()
	_, err = w.Flush(t.Context())
	if err := errors.Join(committed, err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOpenMetricsExport(t *testing.T) {
	f := &fake{t: t, results: map[string]string{
		"GET /series": `{"metrics":["m"]}`, "GET /health": `{"node_id":"a","time":"1970-01-01T00:00:00.001Z"}`,
		"GET /aggregate": `{"aggregations":{"count":3}}`,
		"GET /api/v1/query": `{"warnings":["ties"],"data":{"result":[
{"metric":{"__name__":"m","le":"1"},"values":[[2,"NaN"]],"histograms":[[3,{}]]},
{"metric":{"__name__":"m","le":"1.0"},"values":[[1.5,"7"]]}]}}`,
	}}
	args := append(strings.Fields("export --all -o openmetrics --bounds-from"), blockOf(t, `m{le="1"}`))
	code, out, errs := f.run(args...)
	if code != 1 || out != "m{le=\"1\"} 7 1.5\nm{le=\"1\"} NaN 2\n# EOF\n" || !strings.Contains(errs, "ties") ||
		!strings.Contains(errs, "native histograms of m") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}

	_, out, errs = f.run("export", "--all", "-o", "openmetrics", "--bounds-from", blockOf(t, `other{host="a"}`))
	if !strings.Contains(out, `m{le="1.0"} 7`) || !strings.Contains(errs, "some bounds of m,") {
		t.Errorf("a metric that Prometheus never saw:\n%s%s", out, errs)
	}
	if code, out, _ := f.run("export", "--all", "-o", "openmetrics", "--bounds-from", t.TempDir()); code == 0 {
		t.Errorf("an empty directory was accepted:\n%s", out)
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
