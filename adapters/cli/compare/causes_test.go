package compare

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// results are steady values by query and instance.
type results map[string]map[string]int

func serve(t *testing.T, config string, all results) *server {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		result, known := all[r.FormValue("query")]
		if !known && all != nil {
			t.Errorf("unexpected query %s", r.FormValue("query"))
		}
		var series []string
		for instance, value := range result {
			points := strings.Repeat(fmt.Sprintf(`,[1,"%d"]`, value), windowParts+1)[1:]
			series = append(series, fmt.Sprintf(`{"metric":{"instance":%q},"values":[%s]}`, instance, points))
		}
		_, _ = fmt.Fprintf(
			w,
			`{"status":"success","data":{"yaml":%q,"result":[%s]}}`,
			config,
			strings.Join(series, ","),
		)
	}))
	t.Cleanup(s.Close)
	return &server{client: client.New(client.Server{URL: s.URL})}
}

func TestHarmlessCauses(t *testing.T) {
	f := func(query, job string, theirs, ours results, want string) {
		t.Helper()
		r := &round{theirs: serve(t, "", theirs), ours: serve(t, "", ours), step: time.Minute}
		r.ours.targets = []target{{Labels: map[string]string{"job": job}}}
		err := r.compareResults(t.Context(), "r", &rule{Query: query}, &rule{Query: query})
		if err != nil || r.Differences[0].Explanation != want || (r.Unexpected() == 0) != (want != "") {
			t.Errorf("%s: got %v, %v, want the cause %q", query, r.Differences, err, want)
		}
	}
	const top, all, sum, others = "topk(1, up)", "topk(100000, up)", "sum(up)", `sum(up{job!="raftmetrics"})`
	theirs := results{top: {"a": 1}, all: {"a": 1, "b": 1}, sum: {"": 2}, others: {"": 2}}
	f(top, "app", theirs, results{top: {"b": 1}, all: {"a": 1, "b": 1}}, causeTie)
	f(top, "app", theirs, results{top: {"b": 1}, all: {"a": 0, "b": 1}}, "")
	f(sum, "raftmetrics", theirs, results{sum: {"": 5}, others: {"": 2}}, causeOwnJob)
	f(sum, "raftmetrics", theirs, results{sum: {"": 4}, others: {"": 1}}, "")
}

func TestAlertSettings(t *testing.T) {
	f := func(theirs, ours string, want int) {
		t.Helper()
		r := &round{theirs: serve(t, theirs, nil), ours: serve(t, ours, nil)}
		if err := r.compareConfigs(t.Context()); err != nil || len(r.Differences) != want || r.Unexpected() != want {
			t.Errorf("got %v, %v, want %d differences", r.Differences, err, want)
		}
	}
	const steps = "{alert_relabel_configs: [{source_labels: [a], action: drop}]}"
	f("global: {external_labels: {a: b}}", "global: {external_labels: {a: c}}", 1)
	f("alerting: "+steps, "", 1)
	f("alerting: {alertmanagers: ["+steps+"]}", "", 1)
	f("alerting: {alertmanagers: [{scheme: http}]}", "", 1)
	f("alerting: "+steps, "alerting: "+strings.Replace(steps, "drop", "drop, regex: (.*)", 1), 0)
	f("alerting: "+steps, "alerting: "+strings.Replace(steps, "drop", `drop, regex: ""`, 1), 1)
}
