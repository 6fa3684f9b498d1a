package grafana_test

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/chartparams"
	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
)

type panelCase struct{ name, panel, want string }

// readCases reads paragraphs of a comment, a panel, "----", and the expected result.
func readCases(t *testing.T) (cases []panelCase) {
	t.Helper()
	for paragraph := range strings.SplitSeq(strings.TrimSpace(readFile(t, "testdata/panels.txt")), "\n\n") {
		name, rest, _ := strings.Cut(paragraph, "\n")
		panel, want, _ := strings.Cut(rest, "\n----\n")
		cases = append(cases, panelCase{name: name, panel: panel, want: want})
	}
	return cases
}

// convertPanel converts a dashboard whose second panel is the given one.
func convertPanel(t *testing.T, panel string) grafana.Result {
	t.Helper()
	return convert(t, `{"__inputs":[{"name":"DS_LOGS","pluginId":"loki"}],
		"__elements":{"shared":{"model":`+plainPanel+`}},
		"templating":{"list":[
			{"name":"v","type":"custom","query":"5m,1h"}, {"name":"matchers","type":"constant","query":"a=\"b\""}]},
		"panels":[`+plainPanel+","+panel+`]}`)
}

// linesOf returns a line for each query of a chart, without the parameters that all cases have.
func linesOf(t *testing.T, encoded string) []string {
	t.Helper()
	parameters, err := url.ParseQuery(encoded)
	if err != nil {
		t.Fatal(err)
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		pair := name + "=" + parameters.Get(name)
		if name != "also" && !slices.Contains([]string{"mode=promql", "span=6h", "unit=number"}, pair) {
			pairs = append(pairs, pair)
		}
	}
	lines := []string{strings.Join(pairs, " ")}
	for _, other := range parameters["also"] {
		lines = append(lines, linesOf(t, other)...)
	}
	return lines
}

func TestPanels(t *testing.T) {
	for _, c := range readCases(t) {
		result := convertPanel(t, c.panel)
		var lines []string
		for _, chart := range result.Dashboard.Charts[1:] {
			lines = append(lines, linesOf(t, chart.Queries)...)
			lines = append(lines, chartparams.Check(chart.Queries, time.Now())...) // the console reads all of it
		}
		for _, r := range result.Omitted {
			lines = append(lines, "omitted: "+r.Reason)
		}
		for _, r := range result.Notes {
			lines = append(lines, "note: "+r.Reason)
		}
		if got := strings.Join(lines, "\n"); got != c.want {
			t.Errorf("%s\ngot:\n%s\nwant:\n%s", c.name, got, c.want)
		}
	}
}
