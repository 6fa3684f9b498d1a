package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/tests/support/browser"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func metricsAndQueries(t *testing.T, u *user) {
	t.Helper()
	u.visit("#/metrics")
	u.see("4 of 4 metrics · 7 active series", "242.1k", "Most series")
	u.write("[type=search]", "NETWORK")
	u.see("1 of 4 metrics")
	u.click("demo_network_in")
	u.await("document.querySelector('.result h1')?.textContent === 'demo_network_in'")
	u.click("Queries")
	u.see("0 running on all nodes", "/api/v1/query_range query=", "demo_network_in", "Most total time")
}

// TestMetrics follows the Metrics page from the list to the deletion of a label's series.
func TestMetrics(t *testing.T) {
	tier.Long(t)
	const reader = "a-token-that-only-reads"
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("reader read "+reader+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := serve(t, "BIND_ADDR=127.0.0.1", "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+tokens)
	lines := []string{
		"requests_total,status=500 value=7", "boot_time_seconds value=1700000000", "free_bytes value=2048",
	}
	for i := range 3000 {
		lines = append(lines, fmt.Sprintf("requests_total,status=200,user_id=u%04d value=1", i))
	}
	for i := range 12_000 {
		lines = append(lines, fmt.Sprintf("many_%05d value=1", i))
	}
	load(t, p, lines...)
	u := open(t, p.URL)
	u.expected = []string{"status of 403"}

	u.run("the list is paged, searched and sorted", func(_ *testing.T, u *user) {
		u.visit("#/metrics")
		u.see("12,003 of 12,003 metrics · 15,003 active series", "1–20 of 12,003", "Nov 14, 2023", "2 KiB")
		u.click("Next")
		u.see("21–40 of 12,003", "many_00037")
		u.click("Series")
		u.await("document.querySelector('.catalog tbody th').textContent === 'requests_total'")
		u.write("[type=search]", "11999 MANY")
		u.see("1 of 12,003 metrics · 1 active series")
	})
	u.run("a label leads to its metric, and to the deletion of its series", func(_ *testing.T, u *user) {
		u.visit("#/metrics")
		u.click("user_id")
		u.see("1 of 1 metric · 3,001 active series")
		u.click("3,001")
		u.see("user_id has 3,000 values", "u0019")
		u.click("Delete all series with this label…")
		u.see("3,000 series with 3,000 samples", "1 series with 1 sample")
		u.click("Delete")
		u.see("Nothing was deleted: type the name")
		u.write("[name=confirmation]", "requests_total")
		u.click("Delete")
		u.see("Deleted 3,000 samples", "No active series has the label user_id")
		u.click("status")
		u.see("status has 1 value")
		u.click("All metrics")
		u.see("12,003 active series", "status")
		u.await("!document.querySelector('aside').textContent.includes('user_id')")
	})
	u.run("special characters select only themselves", func(t *testing.T, u *user) {
		t.Helper()
		deleteOddSeries(t, u, p.NewClient(1))
	})
	u.run("a token without the scope is told so", func(_ *testing.T, u *user) {
		u.module("base/api")
		u.await(fmt.Sprintf("(api.setToken(%q), true)", reader))
		u.visit("#/metrics?metric=requests_total")
		u.click("Delete the metric…")
		u.see("nothing was deleted", "admin")
		u.await("document.querySelector('dialog [type=submit]').disabled")
	})
}

// deleteOddSeries deletes series one by one. Each has neighbours that a selector or a relabeling rule would also match
// if a name or a value were not quoted. The dialog's button and its curl command take turns.
func deleteOddSeries(t *testing.T, u *user, c *node.Client) {
	t.Helper()
	const name, label = `odd.m"|.*`, `k.é"} or {a`
	values := []string{".*", `a",x!="`, `a\`, "a|b", "a&match[]={a!=''}+%41;", "日本\n\u202e\ufffd😀", " a"}
	all := []labels.Labels{
		labels.FromStrings(model.MetricNameLabel, name, "a", "a"),
		labels.FromStrings(model.MetricNameLabel, `oddxm"`, label, ".*"),
	}
	for _, value := range append([]string{"a", "b"}, values...) {
		all = append(all, labels.FromStrings(model.MetricNameLabel, name, label, value))
	}
	for _, series := range all {
		tags := series.Map()
		delete(tags, model.MetricNameLabel)
		body, err := json.Marshal(map[string]any{
			"metric_name": series.Get(model.MetricNameLabel), "value": 1, "tags": tags,
		})
		u.must(err)
		response, err := c.Do(t.Context(), http.MethodPost, "/metrics", string(body))
		if err != nil || response.Status >= http.StatusMultipleChoices {
			t.Fatalf("write %s: %+v, %v", body, response, err)
		}
	}
	count := func() int {
		var found struct{ Data []map[string]string }
		u.must(c.Get(t.Context(), "/api/v1/series", &found, "match[]", `{__name__=~"odd.*"}`))
		return len(found.Data)
	}
	u.visit("#/metrics?metric=" + url.QueryEscape(name))
	u.see(label + " has 9 values")
	u.module("metrics/deletion")
	for i, value := range values {
		selection, err := json.Marshal(map[string]string{"metric": name, "label": label, "value": value})
		u.must(err)
		u.await(fmt.Sprintf("deletion.confirmDeletion(%s, new AbortController().signal, () => {}), true", selection))
		u.see("1 series with 1 sample")
		shown, err := browser.Evaluate[[]string](u.page,
			"[...document.querySelectorAll('dialog pre')].map((pre) => pre.textContent)")
		u.must(err)
		dropped := droppedBy(t, shown[0], all)
		if len(dropped) != 1 || dropped[0].Get(label) != value {
			t.Errorf("%s\ndrops %v, want only the series with %q", shown[0], dropped, value)
		}
		if i%2 == 0 {
			shell(t, shown[1])
			u.click("Close")
		} else {
			u.write("[name=confirmation]", name)
			u.click("Delete")
		}
		u.await("document.querySelector('dialog') === null")
		if got, want := count(), len(all)-1-i; got != want {
			t.Fatalf("after deleting %q: %d series, want %d", value, got, want)
		}
	}
	u.click("Delete all series with this label…")
	u.see("2 series with 2 samples")
	u.write("[name=confirmation]", name)
	u.click("Delete")
	u.see("Deleted 2 samples")
	if got := count(); got != 2 {
		t.Errorf("%d series are left, want the one without the label and that of the other metric", got)
	}
}

// droppedBy returns the series that Prometheus drops with a snippet of metric_relabel_configs.
func droppedBy(t *testing.T, snippet string, all []labels.Labels) (dropped []labels.Labels) {
	t.Helper()
	var job map[string][]*relabel.Config
	if err := yaml.NewDecoder(strings.NewReader(snippet)).Decode(&job); err != nil {
		t.Fatalf("%s: %v", snippet, err)
	}
	for _, series := range all {
		if !relabel.ProcessBuilder(labels.NewBuilder(series), job["metric_relabel_configs"]...) {
			dropped = append(dropped, series)
		}
	}
	return dropped
}
