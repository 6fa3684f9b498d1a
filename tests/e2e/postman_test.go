package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
)

// postmanItem is a collection, a folder or a request.
type postmanItem struct {
	Item    []postmanItem
	Request *postmanRequest
}

type postmanRequest struct {
	Method string
	Body   struct{ Raw string }
	URL    struct {
		Raw      string
		Variable []struct{ Key, Value string }
	}
}

// requests returns the requests in the order in which Postman's runner sends them.
func (i postmanItem) requests() (all []*postmanRequest) {
	if i.Request != nil {
		all = append(all, i.Request)
	}
	for _, child := range i.Item {
		all = append(all, child.requests()...)
	}
	return all
}

func (r *postmanRequest) path() string {
	_, path, _ := strings.Cut(r.URL.Raw, "{{port}}")
	for _, v := range r.URL.Variable {
		path = strings.Replace(path, ":"+v.Key, v.Value, 1)
	}
	return strings.ReplaceAll(path, " ", "%20")
}

func TestPostmanCollectionRuns(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/raftmetrics.postman_collection.json")
	if err != nil {
		t.Fatal(err)
	}
	var collection postmanItem
	if err := json.Unmarshal(text, &collection); err != nil {
		t.Fatal(err)
	}
	c := connect(t, start(t, t.TempDir()))
	run := func() {
		for _, r := range collection.requests() {
			switch {
			case r.Method == http.MethodGet:
				do(t, c, http.StatusOK, r.Method, r.path(), "")
			case r.Method == http.MethodPost && r.path() == "/metrics":
				do(t, c, http.StatusCreated, r.Method, r.path(), r.Body.Raw)
			default:
				t.Fatalf("the collection has %s %s, want only reads and POST /metrics", r.Method, r.path())
			}
		}
	}
	run()
	do(t, c, http.StatusCreated, http.MethodPost, "/metrics",
		`{"metric_name":"cpu_usage","value":1,"timestamp":"2024-01-20T15:30:00Z"}`)
	run()
	var result struct{ Aggregations struct{ Count int } }
	if err := c.Get(t.Context(), "/aggregate", &result, "metric", "cpu_usage"); err != nil {
		t.Fatal(err)
	}
	if got := result.Aggregations.Count; got != 3 {
		t.Errorf("cpu_usage has %d samples, want the old one and one of each run", got)
	}
}
