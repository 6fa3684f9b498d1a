package history_test

import (
	"fmt"
	"math"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestImportReplacesResultsOfRules(t *testing.T) {
	g := rule.Group{File: "f", Name: "g", Interval: time.Minute}
	slot := g.Next(time.Unix(61, 0)).UnixMilli() - 500
	path := dataDirectory(t)
	evaluated := []int64{slot} // by request for the rules; the last one stays
	f := func(name string, storedAt int64, wantAt ...int64) {
		t.Helper()
		var requests atomic.Int64
		r := &receiver{read: func(w http.ResponseWriter, request *http.Request) {
			if request.URL.Path == "/api/v1/rules" {
				requests.Add(1)
			}
			last := evaluated[min(max(int(requests.Load()), 1), len(evaluated))-1]
			points := ""
			end, _ := time.Parse(time.RFC3339, request.FormValue("time"))
			if min(end.UnixMilli(), last+1) >= storedAt {
				points = fmt.Sprintf(`[%v,"0"]`, float64(storedAt)/1000)
			}
			_, _ = fmt.Fprintf(w, `{"data":{"groups":[{"lastEvaluation":%q,
				"file":"f","name":"g","interval":60,"queryOffset":0.5,"rules":[{"type":"recording","name":%q}]}],
				"result":[{"metric":{"__name__":"long","host":"a"},"values":[%s]}]}}`,
				time.UnixMilli(last+500).Format(time.RFC3339Nano), name, points)
		}}
		r.now = time.UnixMilli(evaluated[len(evaluated)-1] + 5000)
		r.mu.stored, r.mu.respond = map[string]uint64{}, func(int) string { return "" }
		_, out, stored := r.run(t, path, "--to", "1970-01-01T00:01:00")
		ok := len(stored) == 3+len(wantAt) && int(requests.Load()) == len(evaluated)
		for _, at := range wantAt {
			key := fmt.Sprint([]prompb.Label{{Name: "__name__", Value: "long"}, {Name: "host", Value: "a"}}, at)
			ok = ok && stored[key] == math.Float64bits(60_000)
		}
		if !ok {
			t.Errorf("stored %v after %d checks, want 3 others and %v\n%s", stored, requests.Load(), wantAt, out)
		}
	}
	f("long", slot, slot)
	f("long", slot+1, 60_000)    // not a result of the group
	f("long", slot-60_000, slot) // replaces the stale marker
	f("long", slot-120_000, 60_000)
	f("other", slot, 60_000)

	evaluated = []int64{slot - 120_000, slot - 60_000, slot} // a catch-up
	f("long", slot, slot)

	evaluated = []int64{slot - 60_000} // The sample's interval is the current one.
	f("long", slot-60_000)
	f("long", slot-120_000, 60_000)
}
