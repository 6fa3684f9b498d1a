package grafana_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
)

func TestSharedPartsAreNotMultiplied(t *testing.T) {
	const stat = `{"type":"stat","targets":[{"expr":"up"}]}`
	f := func(name, panels, rest, want string) {
		t.Helper()
		file := strings.ReplaceAll(`{"panels":[`+panels+stat+`]`+rest+`}`, "LONG", strings.Repeat("x", 200_000))
		var result grafana.Result
		var err error
		allocated := mutate.Allocated(func() { result, err = grafana.Convert([]byte(file)) })
		got := fmt.Sprint(len(result.Dashboard.Charts), " charts ", result.Omitted, err)
		if !strings.Contains(got, want) || allocated > 64<<20 || result.TextBytes() > 4<<20 {
			t.Errorf("%s: %.200s in %d bytes after %d MiB, want %q", name, got, result.TextBytes(), allocated>>20, want)
		}
	}
	references := strings.Repeat(`{"libraryPanel":{"uid":"u"}},`, 999)
	f("type", references, `,"__elements":{"u":{"model":{"type":"LONG"}}}`, "the panel type")
	f("legend", references,
		`,"__elements":{"u":{"model":{"type":"stat","targets":[{"expr":"up","legendFormat":"LONG"}]}}}`, "1000 charts")
	f("row", `{"type":"row","title":"LONG"},`+strings.Repeat(stat+",", 499), "", "500 charts")
	f("data source", strings.Repeat(`{"type":"stat","datasource":"$d","targets":[{}]},`, 999),
		`,"__inputs":[{"name":"d","pluginId":"LONG"}]`, "the data source")
	f("input", "", `,"__inputs":[{"name":"i","value":"LONG"}],"templating":{"list":[`+
		strings.Repeat(`{"name":"v","type":"constant","query":"${i}"},`, 99)+`{}]}`, "exceed 2 MiB")
	f("options", `{"type":"stat","fieldConfig":{"defaults":{"displayName":"LONG LONG"}},"targets":[`+
		strings.Repeat(`{"expr":"up"},`, 31)+`{}]},`, "", "its options exceed")
}
