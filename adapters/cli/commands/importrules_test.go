package commands

import (
	"fmt"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestImportReplacesResultsOfRules(t *testing.T) {
	g := rule.Group{File: "f", Name: "g", Interval: time.Minute}
	slot := g.Next(time.Unix(61, 0)).UnixMilli() - 500
	path := dataDirectory(t)
	f := func(name string, storedAt, wantAt int64) {
		t.Helper()
		r := &receiver{read: func(w http.ResponseWriter, request *http.Request) {
			points := ""
			if end, _ := time.Parse(time.RFC3339, request.FormValue("time")); end.UnixMilli() >= storedAt {
				points = fmt.Sprintf(`[%v,"0"]`, float64(storedAt)/1000)
			}
			_, _ = fmt.Fprintf(w, `{"data":{"groups":[
				{"file":"f","name":"g","interval":60,"queryOffset":0.5,"rules":[{"type":"recording","name":%q}]}],
				"result":[{"metric":{"__name__":"long","host":"a"},"values":[%s]}]}}`, name, points)
		}}
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		_, out, stored := r.run(t, path, "--to", "1970-01-01T00:01:00")
		key := fmt.Sprint([]prompb.Label{{Name: "__name__", Value: "long"}, {Name: "host", Value: "a"}}, wantAt)
		if len(stored) != 2 || stored[key] != math.Float64bits(60_000) {
			t.Errorf("stored %v, want the stale marker and %s\n%s", stored, key, out)
		}
	}
	f("long", slot, slot)
	f("long", slot+1, 60_000)      // not a result of the group
	f("long", slot-60_000, 60_000) // of the previous interval
	f("other", slot, 60_000)
}
