package httpapi

import (
	"encoding/json"
	"net/url"
	"reflect"
	"testing"
)

func TestAnalyzeQuery(t *testing.T) {
	rg := newRig(t, nil)
	f := func(query, fields string) {
		t.Helper()
		body := rg.prom("analyze_query", url.Values{"query": {query}}).Body.Bytes()
		var got struct{ Data map[string]any }
		if err := json.Unmarshal(body, &got); err != nil {
			t.Fatal(err)
		}
		want := map[string]any{"type": "vector", "filters": false}
		if err := json.Unmarshal([]byte("{"+fields+"}"), &want); err != nil {
			t.Fatal(err)
		}
		for _, common := range []string{"unit", "monotonic"} { // nearly every expression has them
			if want[common] == nil {
				delete(got.Data, common)
			}
		}
		if !reflect.DeepEqual(got.Data, want) {
			t.Errorf("%s: got %s, want %v", query, body, want)
		}
	}
	f(`a{b!="<"} # > 1`, ``)
	f(`time()`, `"type":"scalar"`)
	f(`a > bool 1`, `"operator":">"`)
	f(`max(a / (b > 0))`, `"whole":1`)
	f(`100 * a / b`, `"operator":"/","whole":100`)
	f(`sum((a unless b) == bool 0)`, ``)
	f(`a and on (job) b`, `"operator":"and"`)
	f(`a > 1 or b`, `"operator":"or"`)
	f(`a > 1 or absent(a)`, `"operator":"or","filters":true`)
	f(`a and b > 2`, `"operator":"and","filters":true`)
	f(`a unless b`, `"operator":"unless","filters":true`)
	f(`count(a == 0)`, `"filters":true`)
	f(`last_over_time((a == 0)[1m:])`, `"filters":true,"range":60`)
	f(`vector(scalar(a > 0))`, ``)
	f(`a > 5 * 1024`, `"operator":">","filters":true,"comparison":{"expr":"a","operator":">","threshold":5120}`)
	f(`8 * sum(a)`, `"operator":"*","monotonic":{"above":true}`)
	f(`max(a)`, `"monotonic":{"above":true,"aboveNegative":true}`)
	f(`min(a)`, `"monotonic":{"below":true}`)
	f(`a > b`, `"operator":">","filters":true`)
	f(`a < Inf`, `"operator":"<","filters":true`)
	f(`(a/b >= (-1.5e-3))`,
		`"operator":">=","filters":true,"comparison":{"expr":"a / b","operator":">=","threshold":-0.0015},"whole":1`)
	f(`1h < (a or b)`, `"operator":"<","filters":true,"comparison":{"expr":"(a or b)","operator":">","threshold":3600}`)
	f(`rate(a[5m]) / rate(b[10s]) / c`, `"operator":"/","range":10,"changeRanges":[300,10],"whole":1`)
	f(`time() - timestamp(a)`, `"operator":"-","unit":{"metrics":["a"],"timestamp":true,"difference":true}`)
	f(`max_over_time(sum_over_time(a[5s])[75s:5s])`, `"range":75,"totalRanges":[5]`)
	f(`max_over_time(sum_over_time(a[5m])[10s:5s])`, `"range":300,"totalRanges":[300]`)
	f(`topk(3, a @ END())`, `"sorts":true,"usesStartOrEnd":true`)
	f(`max_over_time(a[1m:] @ start())`, `"range":60,"usesStartOrEnd":true`)
	f(`sorted_items{user="a@end.example"}`, ``)
}
