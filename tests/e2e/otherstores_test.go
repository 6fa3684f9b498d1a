package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// storeExports are responses in the forms of InfluxDB 1.6.7 and VictoriaMetrics 1.79.5, by the manual's headings.
var storeExports = map[string]string{
	"InfluxDB": `{"results":[{"statement_id":0,"series":[{"name":"mem","tags":{"host":"a b","room":""},` +
		`"columns":["time","note","used","value"],"values":[["2025-11-27T10:30:00Z","text",1,null],` +
		`["2025-11-27T10:30:10Z",null,2,null]]}],"partial":true}]}` + "\n" +
		`{"results":[{"statement_id":0,"series":[{"name":"door","tags":{"host":"","room":"c"},` +
		`"columns":["time","note","used","value"],"values":[["2025-11-27T10:30:00Z",null,null,false]]}]}]}`,
	"VictoriaMetrics": `{"metric":{"__name__":"mem_used","db":"telegraf","host":"a b"},"values":[1,2],` +
		`"timestamps":[1764239400000,1764239410000]}` + "\n" +
		`{"metric":{"__name__":"door_value","db":"telegraf","room":"c"},"values":[0],"timestamps":[1764239400000]}`,
}

// typeOtherStores imports the history of an agent that has begun to write to both servers.
func typeOtherStores(t *testing.T) {
	tool.Find(t, "jq", "jq")
	for heading, export := range storeExports {
		old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, export)
		}))
		t.Cleanup(old.Close)
		r := newReader(t)
		c := connect(t, start(t, t.TempDir(), "PORT="+r.port, "STORAGE=memory"))
		do(t, c, http.StatusNoContent, http.MethodPost, "/write?db=telegraf&precision=s",
			"mem,host=a\\ b used=2i 1764239410\nmem,host=a\\ b used=4i 1764239420\ndoor,room=c value=true 1764239420")
		if heading == "VictoriaMetrics" { // which has rounded this value
			do(t, c, http.StatusNoContent, http.MethodPost, "/write", `mem,host=a\ b used=2.00000000000001 1764239410`)
		}
		steps := strings.NewReplacer("localhost:8086", old.URL, "localhost:8428", old.URL).
			Replace(section(t, "migration-other", heading))
		r.follow(steps + steps + section(t, "migration-other", "Check the series"))
		r.typeBatch([]example{
			{typed: "echo series: $(raftmetrics ls series -o csv | sed 1d | wc -l)\n", printed: "series: 2"},
			{typed: "raftmetrics query mem_used --agg count,sum -o csv\n", printed: "count,sum 3,7"},
			{typed: "raftmetrics query door --agg count,sum -o csv\n", printed: "count,sum 2,1"},
		})
	}
}
