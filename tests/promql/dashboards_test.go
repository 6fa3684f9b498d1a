package promql

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/teststorage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// chosen is what Grafana puts for variables when some values are chosen. Longer names are first.
var chosen = strings.NewReplacer(
	"$__rate_interval", "1m", "$__interval", "47s", "$__range", "28m",
	"$hosts", "db-1:9100|web-1:9100", "$host", "db-2:9100", "$job", "node", "$disks", "vda|vdb", "$cluster", "prod",
	"$namespace", "shop", "$owner", "web", "$pod", "web-.*", "$postgres", "db-1:9187|db-2:9187", "$db", "shop|postgres",
	"$nginx", ".*", "$site", ".+", "$app", "shop|node",
)

// TestDashboards runs the queries of common dashboards for hosts, Kubernetes, databases and programs, and compares the
// results with those of Prometheus over the same samples. None may be empty.
func TestDashboards(t *testing.T) {
	t.Parallel()
	s, prometheus := openStore(t), teststorage.New(t)
	t.Cleanup(func() { _ = s.Close() })
	names := fillBoth(t, s, prometheus)
	queries := []string{}
	for _, name := range names {
		queries = append(queries, fmt.Sprintf("{__name__=%q}", name))
	}
	for line := range strings.Lines(read(t, "dashboards")) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			if inner, ok := strings.CutPrefix(line, "query_result("); ok {
				line = strings.TrimSuffix(inner, ")")
			}
			queries = append(queries, chosen.Replace(line))
		}
	}
	var variables [][]string
	queries = slices.DeleteFunc(queries, func(text string) bool {
		found := labelValues.FindStringSubmatch(text)
		if found != nil {
			variables = append(variables, found)
		}
		return found != nil
	})
	ours := adapter.New(s, adapter.Options{})
	for _, text := range queries {
		panel := adapter.Query{
			Text: text, Start: scrapeEnd.Add(-28 * time.Minute), End: scrapeEnd, Step: 47 * time.Second,
		}
		table := adapter.Query{Text: text, Start: scrapeEnd, End: scrapeEnd}
		numbers := 0
		for _, q := range []adapter.Query{panel, table} {
			want := queryPrometheus(t.Context(), prometheus, q)
			if want.err != nil {
				t.Errorf("%s: %v", text, want.err)
			}
			compare(t, q, execQuery(t.Context(), ours, q), want)
			for _, v := range want.points {
				if !math.IsNaN(v) {
					numbers++
				}
			}
		}
		if numbers == 0 {
			t.Errorf("%s is empty", text)
		}
	}
	for _, v := range variables {
		compareValues(t, v, ours, prometheus)
	}
	t.Logf("%d queries, %d variables", len(queries), len(variables))
}

// labelValues finds the series and the label in a variable that lists values.
var labelValues = regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)

// compareValues compares the values of a label, the names of labels and the series that a selector finds.
func compareValues(t *testing.T, variable []string, ours *adapter.Engine, prometheus storage.Queryable) {
	t.Helper()
	matchers, err := ours.Selector(variable[1])
	if err != nil {
		t.Fatal(err)
	}
	querier, err := prometheus.Querier(0, math.MaxInt64)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = querier.Close() }()
	request := adapter.Names{Selectors: [][]*labels.Matcher{matchers}}
	compare := func(what string, got inbound.Listed, err error, want []string, wantErr error) {
		t.Helper()
		if err != nil || wantErr != nil || len(want) == 0 || !slices.Equal(got.Items, want) {
			t.Errorf("%s of %s: %q, %v, want %q, %v", what, variable[0], got.Items, err, want, wantErr)
		}
	}
	got, err := ours.LabelValues(t.Context(), variable[2], request)
	want, _, wantErr := querier.LabelValues(t.Context(), variable[2], nil, matchers...)
	compare("values", got, err, want, wantErr)
	got, err = ours.LabelNames(t.Context(), request)
	want, _, wantErr = querier.LabelNames(t.Context(), nil, matchers...)
	compare("labels", got, err, want, wantErr)
	got, err = ours.Series(t.Context(), request)
	want = nil
	found := querier.Select(t.Context(), false, nil, matchers...)
	for found.Next() {
		series, err := seriesOf(found.At().Labels())
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, series.Key())
	}
	slices.Sort(want)
	compare("series", got, err, want, found.Err())
}

// fillBoth scrapes all targets for both storages, and returns the names of their metrics. One half is in files, the
// other in memory.
func fillBoth(t *testing.T, ours *store, prometheus storage.Storage) (names []string) {
	t.Helper()
	ours.calm = true
	random, all := rand.New(rand.NewPCG(testseed.Get(t), 0)), targets(t)
	for _, half := range [][]target{all[:len(all)/2], all[len(all)/2:]} {
		for _, id := range ours.shards.All() {
			if err := ours.flush(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
		a, b := ours.AppenderV2(t.Context()), prometheus.AppenderV2(t.Context())
		for _, g := range half {
			names = append(names, g.scrape(t, random, a, b)...)
		}
		if err := errors.Join(a.Commit(), b.Commit()); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
