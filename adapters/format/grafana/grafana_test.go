package grafana_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const plainPanel = `{"type":"timeseries","title":"Up","targets":[{"expr":"up"}]}`

func convert(t *testing.T, file string) grafana.Result {
	t.Helper()
	result, err := grafana.Convert(grafana.ToUTF8([]byte(file)))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return result
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestOwnDashboardsConvertWhole(t *testing.T) {
	for _, name := range []string{"cluster", "hosts"} {
		result := convert(t, readFile(t, "../../../deploy/grafana/dashboards/"+name+".json"))
		if len(result.Omitted) > 0 || len(result.Notes) > 0 {
			t.Errorf("%s: omitted %v with notes %v, want neither", name, result.Omitted, result.Notes)
		}
	}
}

func TestWrappersAndEncodings(t *testing.T) {
	const file = `{"title":" Größe ","time":{"from":"now-24h","to":"now"},"refresh":"1m","panels":[` + plainPanel + `]}`
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(file)
	if err != nil {
		t.Fatal(err)
	}
	want := inbound.Dashboard{
		Name: "Größe", Imported: true, Variables: []inbound.Variable{},
		Charts: []inbound.Chart{{Title: "Up", Queries: "mode=promql&promql=up&refresh=1m&span=1d&unit=number"}},
	}
	for _, text := range []string{
		file, "\ufeff" + file + "\r\n", utf16, `{"meta":{},"dashboard":` + file + `}`,
		`{"kind":"Dashboard","spec":` + file + `}`,
	} {
		if diff := cmp.Diff(convert(t, text).Dashboard, want); diff != "" {
			t.Errorf("%q: (-got +want)\n%s", text, diff)
		}
	}
}

func TestRejectedFiles(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		_, err := grafana.Convert([]byte(file))
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: %v, want %q", file, err, want)
		}
	}
	f("", "not a dashboard in JSON")
	f("{\n\n,}", "line 3")
	f("\n<!DOCTYPE html>", "web page")
	f(`{"name":"package"}`, "not a dashboard")
	f(`[]`, "not a dashboard")
	f(`{"spec":{"elements":{},"layout":{}}}`, "schema v2")
	f(`{"panels":[]}`, "0 panels")
	f(`{"panels":[{"type":"logs","title":"Log"}]}`, `"Log": the panel type "logs"`)
	f(`{"panels":[`+strings.Repeat("{},", inbound.DashboardChartsMax)+`{}]}`, "1001 panels")
	f(`{"panels":`+strings.Repeat("[", 100)+strings.Repeat("]", 100)+`}`, "nested more than 64")
	f(`{"panels":[`+plainPanel+`],"templating":{"list":[{"type":"adhoc","filters":[{}]}]}}`, "ad hoc filters")
}

func TestRowsAndOrder(t *testing.T) {
	panel := func(title string, y, x int, more string) string {
		return fmt.Sprintf(`{"type":"stat","title":%q,"gridPos":{"y":%d,"x":%d},"targets":[{"expr":"up"}]%s}`,
			title, y, x, more)
	}
	f := func(layout string, want ...string) {
		t.Helper()
		var got []string
		file := `{"templating":{"list":[{"name":"v","type":"custom","query":"a"}]},` + layout + `}`
		for _, c := range convert(t, file).Dashboard.Charts {
			got = append(got, fmt.Sprintf("%s*%s in %s*%s %t", c.Title, c.Repeat, c.Row, c.RowRepeat, c.RowCollapsed))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(`"panels":[`+strings.Join([]string{
		panel("c", 5, 12, `,"repeat":"v"`), panel("copy", 5, 18, `,"repeatPanelId":3`), panel("b", 5, 0, ""),
		`{"type":"row","title":"Open","gridPos":{"y":4}}`, panel("a", 0, 0, `,"repeat":"undefined"`),
		`{"type":"row","title":"[[v]]","repeat":"v","collapsed":true,"gridPos":{"y":9},"panels":[` +
			panel("e", 2, 0, "") + "," + panel("d", 1, 0, "") + `]}`,
	}, ",")+`]`, "a* in * false", "b* in Open* false", "c*v in Open* false", "d* in ${v}*v true", "e* in ${v}*v true")
	f(`"rows":[{"title":"New row","showTitle":false,"panels":[`+plainPanel+`]},`+
		`{"title":"More","collapse":true,"panels":[`+plainPanel+`]},{"repeatRowId":1,"panels":[`+plainPanel+`]}]`,
		"Up* in * false", "Up* in More* true")
}

func TestUntitledPanelsAreNamedByTheirQueries(t *testing.T) {
	result := convertPanel(t, `{"type":"stat","targets":[
		{"expr":"a","legendFormat":"CPU"},{"expr":"sum by (host) (rate(errors_total[5m]))","legendFormat":"{{host}}"}]}`)
	if got, want := result.Dashboard.Charts[1].Title, "CPU, errors_total"; got != want {
		t.Errorf("title %q, want %q", got, want)
	}
}

func TestVariables(t *testing.T) {
	result := convert(t, `{"__inputs":[{"name":"VAR_PORT","type":"constant","value":"9100"}],"templating":{"list":[
		{"name":"ds","type":"datasource","query":"prometheus"},
		{"name":"host","label":"Host","type":"query","query":{"query":"label_values(up{a=\"b\",job=\"[[job]]\"}, i)"},
			"multi":true,"includeAll":true,"allValue":"\\\\w+","current":{"value":["$__all"]},"sort":2},
		{"name":"job","type":"query","query":"label_values(job)","allValue":"unused","hide":2},
		{"name":"top","type":"query","query":"query_result(topk(1, up))","regex":"/i=\"(.*)\"/"},
		{"name":"pod","type":"query","query":" up{job=~\"${job}-([0-9]{2})\"}","regex":"/pod=\"(\\w+)/"},
		{"name":"size","type":"custom","query":"Small : 1, a\\,b,h:80","current":{"value":"h:80"}},
		{"name":"step","type":"interval","query":"1m,1h","auto":true,"current":{"value":"$__auto_interval_step"}},
		{"name":"port","type":"constant","query":"${VAR_PORT}"},
		{"name":"days","type":"textbox","query":"1","current":{"value":"30"}},
		{"name":"metric","type":"query","query":"metrics(.*)"},
		{"name":"needs","type":"query","query":"label_values($metric, i)"},
		{"name":"loop","type":"custom","query":"$loop"}
	]},"panels":[`+plainPanel+`,{"type":"stat","title":"S","targets":[{"expr":"up{i=\"$needs\"}"}]}]}`)
	want := []inbound.Variable{
		{Name: "job", Kind: "label_values", Label: "job", Hidden: true},
		{
			Name: "host", Title: "Host", Kind: "label_values", Label: "i", Match: `up{a="b",job="${job}"}`,
			Multiple: true, HasAll: true, AllValue: `\w+`, Default: []string{"$__all"}, Sort: "-text",
		},
		{Name: "top", Kind: "query_result", Match: "topk(1, up)", Regex: `/i="(.*)"/`},
		{Name: "pod", Kind: "series", Match: `up{job=~"${job}-([0-9]{2})"}`, Regex: `/pod="(\w+)/`},
		{
			Name: "size", Kind: "list", Values: []string{"1", "a,b", "h:80"}, Texts: []string{"Small", "a,b", "h:80"},
			Default: []string{"h:80"},
		},
		{Name: "step", Kind: "list", Values: []string{"1m", "1h"}, AutoSteps: 30, AutoMin: "10s"},
		{Name: "port", Kind: "list", Values: []string{"9100"}, Hidden: true},
		{Name: "days", Kind: "text", Values: []string{"30"}, Default: []string{"30"}},
	}
	if diff := cmp.Diff(result.Dashboard.Variables, want); diff != "" {
		t.Errorf("(-got +want)\n%s", diff)
	}
	omitted := []grafana.Remark{{Panel: "S", Reason: "it needs the variable $needs, which is omitted"}}
	if len(result.Notes) != 3 || !slices.Equal(result.Omitted, omitted) {
		t.Errorf("notes %v and omitted %v, want three variables and %v", result.Notes, result.Omitted, omitted)
	}
}

// TestMutatedPanelsAreConvertedOrListed gives fields of valid panels other types and values.
func TestMutatedPanelsAreConvertedOrListed(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	odd := []any{nil, true, -1, 1e300, "", "/(/", "${", "$v", "\x00", []any{}, []any{nil, 1}, map[string]any{}}
	var mutate func(v any) any
	mutate = func(v any) any {
		if random.IntN(15) == 0 {
			return odd[random.IntN(len(odd))]
		}
		switch v := v.(type) {
		case []any:
			for i := range v {
				v[i] = mutate(v[i])
			}
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(v)) {
				v[key] = mutate(v[key])
			}
		}
		return v
	}
	for _, c := range slices.Repeat(readCases(t), 40) {
		var panel any
		if err := json.Unmarshal([]byte(c.panel), &panel); err != nil {
			t.Fatal(err)
		}
		mutated, err := json.Marshal(mutate(panel))
		if err != nil {
			t.Fatal(err)
		}
		if result := convertPanel(t, string(mutated)); len(result.Dashboard.Charts)+len(result.Omitted) != 2 {
			t.Fatalf("%s gives %+v, want each panel once", mutated, result)
		}
	}
}
