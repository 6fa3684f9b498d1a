package promql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
)

// TestTagCalledName has a series whose tag __name__ is up, as a copied result of promql() has.
func TestTagCalledName(t *testing.T) {
	t.Parallel()
	s := deltaStore(t)
	series := labels.FromStrings("__name__", "copy", "exported___name__", "up", "job", "app")
	to := s.AppenderV2(t.Context())
	if _, err := to.Append(0, series, 0, deltaEpoch, 1, nil, nil, storage.AppendV2Options{}); err != nil {
		t.Fatal(err)
	}
	if err := to.Commit(); err != nil {
		t.Fatal(err)
	}
	if stored, err := adapter.SeriesOf(series); err != nil || stored.Key() != `copy{__name__="up",job="app"}` {
		t.Fatalf("stored as %s (%v), want the tag __name__", stored.Key(), err)
	}
	f := func(text, want string) {
		t.Helper()
		for _, options := range []adapter.Options{{}, {DisablePushdown: true}} {
			got := execQuery(t.Context(), adapter.New(s, options), deltaQuery(text, minute, 3*minute, minute))
			names := slices.Collect(maps.Keys(got.points))
			isOther := func(point string) bool { return !strings.Contains(point, want) }
			if got.err != nil || len(names) != 3 || slices.ContainsFunc(names, isOther) {
				t.Errorf("%s with %+v: %q (%v), want %s", text, options, names, got.err, want)
			}
		}
	}
	f("copy", series.String())
	f(`copy{exported___name__="up"}`, series.String())
	f(`count by (__name__) ({job="app"})`, `{__name__="copy"}`)
	f("count by (exported___name__) (copy)", `{exported___name__="up"}`)
	f("count without (job) (copy)", `{exported___name__="up"}`)
	f("count without (exported___name__) (copy)", `{job="app"}`)
	f("max_over_time(copy[5m])", `{exported___name__="up", job="app"}`)

	engine := adapter.New(s, adapter.Options{})
	names, _ := engine.LabelNames(t.Context(), adapter.Names{})
	values, _ := engine.LabelValues(t.Context(), "exported___name__", adapter.Names{})
	keys, _ := engine.Series(t.Context(), adapter.Names{})
	const want = `[__name__ exported___name__ job] [up] [copy{exported___name__="up",job="app"}]`
	if got := fmt.Sprint(names.Items, values.Items, keys.Items); got != want {
		t.Errorf("the listings are %s, want %s", got, want)
	}
}
