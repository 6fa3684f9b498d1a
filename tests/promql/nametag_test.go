package promql

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// nameTagStore has a series whose tag __name__ is up, as a copied result of promql() has, one that has the label of
// that tag as a tag, one with both, and one with neither.
func nameTagStore(t *testing.T) (s *store, stored []metric.Series) {
	t.Helper()
	s = deltaStore(t)
	to := &appender{store: s, batches: map[shard.ID]*batch{}}
	for _, key := range []string{
		`copy{__name__="up",dc="x",job="name"}`, `copy{dc="x",exported___name__="up",job="exported"}`,
		`copy{__name__="inner",exported___name__="outer",job="both"}`, `copy{job="neither"}`,
	} {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		to.batch(series).add(series, deltaEpoch*1000, []float64{1})
		stored = append(stored, series)
	}
	if err := to.Commit(); err != nil {
		t.Fatal(err)
	}
	return s, stored
}

func TestTagCalledName(t *testing.T) {
	t.Parallel()
	s, _ := nameTagStore(t)
	f := func(text string, want ...string) {
		t.Helper()
		for _, options := range []adapter.Options{{}, {DisablePushdown: true}} {
			got := execQuery(t.Context(), adapter.New(s, options), deltaQuery(text, minute, 3*minute, minute))
			points := strings.Join(slices.Sorted(maps.Keys(got.points)), "\n")
			isMissing := func(series string) bool { return strings.Count(points, series) != 3 }
			if got.err != nil || len(got.points) != 3*len(want) || slices.ContainsFunc(want, isMissing) {
				t.Errorf("%s with %+v: %s (%v), want %s", text, options, points, got.err, want)
			}
		}
	}
	const (
		name     = `{__name__="copy", dc="x", exported___name__="up", job="name"}`
		exported = `{__name__="copy", dc="x", exported___name__="up", job="exported"}`
		both     = `{__name__="copy", exported___name__="outer", exported_exported___name__="inner", job="both"}`
		neither  = `{__name__="copy", job="neither"}`
	)
	f("copy", name, exported, both, neither)
	f(`copy{exported___name__="up"}`, name, exported)
	f(`copy{exported___name__!="up"}`, both, neither)
	f(`copy{exported___name__=""}`, neither)
	f(`{exported___name__=~"u.|inner"}`, name, exported)
	f(`{exported_exported___name__=~".+"}`, both)
	f(`count by (__name__) ({dc="x"})`, `{__name__="copy"}`)
	f(`count by (exported___name__) (copy) == 2`, `{exported___name__="up"}`)
	f(`count without (job) (copy) == 2`, `{dc="x", exported___name__="up"}`)
	f(`count without (exported___name__, job) (copy) == 2`, `{dc="x"}`)
	f(`max_over_time(copy{job="name"}[5m])`, `{dc="x", exported___name__="up", job="name"}`)
}

func TestTagCalledNameInListingsAndDeletions(t *testing.T) {
	t.Parallel()
	s, stored := nameTagStore(t)
	engine := adapter.New(s, adapter.Options{})
	f := func(selector, wantListed, wantDeleted string) {
		t.Helper()
		matchers, errParse := engine.Selector(selector)
		of := adapter.Names{Selectors: [][]*labels.Matcher{matchers}}
		names, errNames := engine.LabelNames(t.Context(), of)
		values, errValues := engine.LabelValues(t.Context(), "exported___name__", of)
		keys, errKeys := engine.Series(t.Context(), of)
		selectors, errDeletion := engine.SeriesSelectors(selector)
		if err := errors.Join(errParse, errNames, errValues, errKeys, errDeletion); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(names.Items, values.Items, keys.Items); got != wantListed {
			t.Errorf("the listings of %s are %s, want %s", selector, got, wantListed)
		}
		var deleted []string
		for _, series := range stored {
			selects := func(s metric.Selector) bool { return s.Matchers.MatchFunc(series.Tags().Get) }
			if job, _ := series.Tags().Get("job"); slices.ContainsFunc(selectors, selects) {
				deleted = append(deleted, job)
			}
		}
		if got := strings.Join(deleted, " "); got != wantDeleted {
			t.Errorf("%s deletes %s, want %s", selector, got, wantDeleted)
		}
	}
	const (
		common   = `[__name__ dc exported___name__ job] [up] `
		name     = `copy{dc="x",exported___name__="up",job="name"}`
		exported = `copy{dc="x",exported___name__="up",job="exported"}`
	)
	f(`{job="name"}`, common+"["+name+"]", "name")
	f(`{job="exported"}`, common+"["+exported+"]", "exported")
	f(`{exported___name__="up"}`, common+"["+exported+" "+name+"]", "name exported")
	f(`copy{exported___name__=""}`, `[__name__ job] [] [copy{job="neither"}]`, "neither")
	f(`{job="both"}`, `[__name__ exported___name__ exported_exported___name__ job] [outer] `+
		`[copy{exported___name__="outer",exported_exported___name__="inner",job="both"}]`, "both")
}
