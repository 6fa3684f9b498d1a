package bootstrap

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
)

// remoteWrite returns a request with a sample for each set of labels. Its value is the index of the set.
func remoteWrite(t *testing.T, sets ...map[string]string) string {
	t.Helper()
	var request prompb.WriteRequest
	for i, set := range sets {
		series := prompb.TimeSeries{Samples: []prompb.Sample{{Value: float64(i), Timestamp: time.Now().UnixMilli()}}}
		for name, value := range set {
			series.Labels = append(series.Labels, prompb.Label{Name: name, Value: value})
		}
		request.Timeseries = append(request.Timeseries, series)
	}
	data, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return string(snappy.Encode(nil, data))
}

func TestExtendedSeriesAreStoredAndSelected(t *testing.T) {
	wide := map[string]string{"__name__": "m", "a": "wide"}
	for i := range 200 {
		wide["label"+strconv.Itoa(i)] = "v"
	}
	sets := []map[string]string{
		{"__name__": "m", "a": "x\x00", "b": "y"},
		{"__name__": "m", "a": "x", "b": "\x00y"},
		{"__name__": "m", "a": "\x1b[31m\x7f\u0085"},
		{"__name__": "m", "a": strings.Repeat(`long"`, 64<<10/5)},
		{"__name__": strings.Repeat("n", 300), "a": "name", strings.Repeat("k", 300): "v"},
		wide,
	}
	check := func(n *Node) {
		for i, set := range sets {
			query := fmt.Sprintf("%s{a=%q}", set["__name__"], set["a"])
			path := "/api/v1/query?" + url.Values{"query": {query}}.Encode()
			if len(query) > 1000 {
				path = "/api/v1/query?" + url.Values{"query": {`m{a=~"long.*"}`}}.Encode()
			}
			_, body := doRequest(t, n, http.MethodGet, path, "")
			var response struct {
				Data struct {
					Result []struct{ Metric map[string]string }
				}
			}
			err := json.Unmarshal([]byte(body), &response)
			if found := response.Data.Result; err != nil || len(found) != 1 || !maps.Equal(found[0].Metric, set) {
				t.Errorf("series %d: %.300s, %v", i, body, err)
			}
		}
		_, body := doRequest(t, n, http.MethodGet, "/aggregate?metric=m&group_by=a,b&agg=count", "")
		if got := strings.Count(body, `"count":1`); got != 5 {
			t.Errorf("%d groups of one sample, want 5: %.300s", got, body)
		}
	}
	environment := map[string]string{"DATA_DIR": t.TempDir(), "SHARDS": "2"}
	for _, restarted := range []bool{false, true} {
		n := newNode(t, environment)
		err := during(t, n, func() {
			if !restarted {
				if status, body := doRequest(t, n, http.MethodPost, "/api/v1/write",
					remoteWrite(t, sets...)); status != done {
					t.Errorf("write: %d %s", status, body)
				}
			}
			check(n)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyAdminWritesClusterState(t *testing.T) {
	tokens := write(t, "agent write token-of-agent\nroot admin token-of-root\n")
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "STORAGE": "memory", "SHARDS": "1"})
	err := during(t, n, func() {
		f := func(token, method, path, body string, want int) {
			t.Helper()
			if status, text := doRequestWith(t, n, token, method, path, body); status != want {
				t.Errorf("%s: %s %s: %d %s, want %d", token, method, path, status, text, want)
			}
		}
		for _, name := range []string{"__rules__", "__alerts__", "__notices__", "__scrapes__"} {
			sample := `{"metric_name":"` + name + `","value":1}`
			mixed := remoteWrite(t, map[string]string{"__name__": name},
				map[string]string{"__name__": "next_to" + name})
			f("token-of-agent", http.MethodPost, "/metrics", sample, rejected)
			f("token-of-agent", http.MethodPost, "/write", name+" value=1", http.StatusBadRequest)
			f("token-of-agent", http.MethodPost, "/api/v1/write", mixed, http.StatusBadRequest)
			f("token-of-root", http.MethodGet, "/metrics/next_to"+name, "", ok)
			f("token-of-root", http.MethodGet, "/metrics/"+name, "", unknown)
			f("token-of-root", http.MethodPost, "/metrics", sample, created)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
