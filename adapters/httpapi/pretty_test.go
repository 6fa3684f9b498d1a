package httpapi

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestPrettyResponses(t *testing.T) {
	rg := newRig(t, nil)
	rg.queries.EXPECT().Latest(gomock.Any(), gomock.Any()).AnyTimes().
		Return(sample(t, `cpu{host="b"}`, received, 1), nil)
	f := func(target, want string) {
		t.Helper()
		if got := rg.do(request("GET", target, "")).Body.String(); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
	const plain = `{"metric_name":"cpu","value":1,"timestamp":"2024-08-01T12:00:00Z","tags":{"host":"b"}}` + "\n"
	const pretty = `{
  "metric_name": "cpu",
  "value": 1,
  "timestamp": "2024-08-01T12:00:00Z",
  "tags": {
    "host": "b"
  }
}
`
	f("/metrics/cpu", plain)
	f("/metrics/cpu?pretty=false", plain)
	f("/metrics/cpu?pretty", pretty)
	f("/metrics/cpu?pretty=true&level=none", pretty)
	f("/nowhere?pretty", strings.ReplaceAll(`{
  "error": {
    "code": "route_not_found",
    "message": "MESSAGE"
  }
}
`, "MESSAGE", messageOf(t, rg.do(request("GET", "/nowhere", "")).Body.Bytes())))
}

func messageOf(t *testing.T, body []byte) string {
	t.Helper()
	var response struct{ Error struct{ Message string } }
	if err := json.Unmarshal(body, &response); err != nil {
		t.Fatal(err)
	}
	return response.Error.Message
}

// TestLongPrettyResponses compares a streamed response with the plain one as indented by encoding/json.
func TestLongPrettyResponses(t *testing.T) {
	rg := newRig(t, nil)
	var samples []metric.Sample
	samples = append(samples, sparse(t, 1)...)
	rg.queries.EXPECT().Aggregate(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(aggregateOver(samples))
	const target = "/aggregate?metric=a&group_by=host&window=1m&fill=0&agg=avg,max"
	var want bytes.Buffer
	if err := json.Indent(&want, rg.do(request("GET", target, "")).Body.Bytes(), "", "  "); err != nil {
		t.Fatal(err)
	}
	if got := rg.do(request("GET", target+"&pretty", "")).Body; want.Len() < 1<<20 ||
		!bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("%d bytes differ from the %d of encoding/json", got.Len(), want.Len())
	}
}

func FuzzIndenter(f *testing.F) {
	for _, seed := range []string{`{}`, `[]`, `[{},[],""]`, `{"a":"\\\"}{","b":[1,-2.5e9,null,true]}`, `"x"`, `7`} {
		f.Add(seed, 3)
	}
	f.Fuzz(func(t *testing.T, text string, cut int) {
		var plain, want bytes.Buffer
		if json.Compact(&plain, []byte(text)) != nil || json.Indent(&want, plain.Bytes(), "", "  ") != nil {
			return
		}
		cut = min(max(cut, 0), plain.Len())
		var i response.Indenter
		got := i.Append(i.Append(nil, plain.Bytes()[:cut]), plain.Bytes()[cut:])
		if !bytes.Equal(got, want.Bytes()) {
			t.Errorf("%s: %s, want %s", plain.Bytes(), got, want.Bytes())
		}
	})
}
