package e2e

import (
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const grafana = "../../deploy/grafana/"

// TestDashboards runs every expression of Grafana's dashboards on a node that has what they are about: its own metrics,
// and those of a real node exporter. None may be without a number.
func TestDashboards(t *testing.T) {
	t.Parallel()
	hosts, err := os.ReadFile("testdata/node_exporter.txt") // recorded from version 1.5.0
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(grafana + "provisioning/datasources/raftmetrics.yml")
	if err != nil || !strings.Contains(string(source), "uid: raftmetrics\n") {
		t.Fatalf("the data source has not the uid that dashboards name: %v", err)
	}
	c := connect(t, start(t, t.TempDir()))
	do(t, c, http.StatusCreated, http.MethodPost, "/metrics", `{"metric_name":"m","value":1}`)
	do(t, c, http.StatusNotFound, http.MethodGet, "/metrics/none", "")
	end := time.Now().Truncate(time.Second)
	fillScraped(t, c, "raftmetrics", do(t, c, http.StatusOK, http.MethodGet, "/metrics", "").Body, end)
	fillScraped(t, c, "node", string(hosts), end)
	files, err := filepath.Glob(grafana + "dashboards/*.json")
	if err != nil || len(files) < 2 {
		t.Fatalf("dashboards %q, %v, want at least two", files, err)
	}
	for _, file := range files {
		checkDashboard(t, c, file, end)
	}
}

// scrapes and scrapeInterval are what the node has of each metric, up to now.
const (
	scrapes        = 16
	scrapeInterval = 15 * time.Second
)

var (
	exposed      = regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)
	counters     = regexp.MustCompile(`_(total|bucket|sum|count)$`)
	exposedLabel = regexp.MustCompile(`(\w+)=("(?:[^"\\]|\\.)*")`)
)

// fillScraped writes what a program exposes as if Prometheus had scraped it several times, while its counters grew.
func fillScraped(t *testing.T, c *node.Client, job, text string, end time.Time) {
	t.Helper()
	found := exposed.FindAllStringSubmatch(text, -1)
	for scrape := range scrapes {
		var lines strings.Builder
		at := end.Add(time.Duration(scrape-scrapes+1) * scrapeInterval).UTC().Format(time.RFC3339)
		for _, line := range found {
			value, err := strconv.ParseFloat(line[3], 64)
			if err != nil {
				t.Fatalf("%s: %v", line[0], err)
			}
			if math.IsNaN(value) || math.IsInf(value, 0) {
				continue
			}
			if counters.MatchString(line[1]) {
				value *= 1 + float64(scrape)/scrapes
			}
			tags := map[string]string{"job": job, "instance": "db-1"}
			for _, label := range exposedLabel.FindAllStringSubmatch(line[2], -1) {
				if tags[label[1]], err = strconv.Unquote(label[2]); err != nil {
					t.Fatalf("%s: %v", line[0], err)
				}
				if tags[label[1]] == "" { // is as if it were missing
					delete(tags, label[1])
				}
			}
			sample, err := json.Marshal(map[string]any{
				"metric_name": line[1], "value": value, "timestamp": at, "tags": tags,
			})
			if err != nil {
				t.Fatal(err)
			}
			lines.Write(append(sample, '\n'))
		}
		do(t, c, http.StatusCreated, http.MethodPost, "/metrics", lines.String(), "Content-Type",
			"application/x-ndjson")
	}
}

// checkDashboard runs the expressions of a dashboard as Grafana does when all hosts are chosen.
func checkDashboard(t *testing.T, c *node.Client, file string, end time.Time) {
	t.Helper()
	type source struct{ UID string }
	var board struct {
		Templating struct {
			List []struct{ Name, Query, AllValue string }
		}
		Panels []struct {
			Title      string
			Datasource source
			Targets    []struct {
				Expr       string
				Datasource source
			}
		}
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &board)
	}
	if err != nil || len(board.Panels) == 0 {
		t.Fatalf("%s: %v, %d panels", file, err, len(board.Panels))
	}
	variables := []string{"$__rate_interval", "1m"}
	for _, v := range board.Templating.List {
		variables = append(variables, "$"+v.Name, v.AllValue)
		found := regexp.MustCompile(`^label_values\((\w+), (\w+)\)$`).FindStringSubmatch(v.Query)
		if found == nil {
			t.Fatalf("%s: the variable %s queries %q, which this test does not know", file, v.Name, v.Query)
		}
		if a := do(t, c, http.StatusOK, http.MethodGet, "/api/v1/label/"+found[2]+"/values?match[]="+found[1],
			""); !strings.Contains(a.Body, `"db-1"`) {
			t.Errorf("%s: the variable %s has %s, want db-1", file, v.Name, a.Body)
		}
	}
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			if panel.Datasource.UID != "raftmetrics" || target.Datasource.UID != "raftmetrics" {
				t.Errorf("%s: %q uses another data source", file, panel.Title)
			}
			expression := strings.NewReplacer(variables...).Replace(target.Expr)
			if n := countNumbers(t, c, expression, end); n == 0 {
				t.Errorf("%s: %q is empty: %s", file, panel.Title, expression)
			}
		}
	}
}

// countNumbers returns how many numbers the last minute of an expression has.
func countNumbers(t *testing.T, c *node.Client, expression string, end time.Time) (n int) {
	t.Helper()
	form := url.Values{
		"query": {expression}, "start": {strconv.FormatInt(end.Add(-time.Minute).Unix(), 10)},
		"end": {strconv.FormatInt(end.Unix(), 10)}, "step": {"15"},
	}
	a := do(t, c, http.StatusOK, http.MethodPost, "/api/v1/query_range", form.Encode(), "Content-Type",
		"application/x-www-form-urlencoded")
	var response struct {
		Data struct{ Result []struct{ Values [][2]any } }
	}
	if err := json.Unmarshal([]byte(a.Body), &response); err != nil {
		t.Fatal(err)
	}
	for _, series := range response.Data.Result {
		for _, value := range series.Values {
			if text, _ := value[1].(string); text != "NaN" {
				n++
			}
		}
	}
	return n
}
