package metric_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestPart(t *testing.T) {
	equal := func(key, value string) metric.Matcher {
		return metric.Matcher{Key: key, Op: metric.MatchAnyOf, Values: []string{value}}
	}
	other := metric.Matcher{Key: "team", Op: metric.MatchNoneOf, Values: []string{"b"}}
	app := metric.Matcher{Key: metric.NameKey, Op: metric.MatchPattern, Values: []string{"app_.*"}}
	f := func(list []metric.Matcher, want map[string]bool) {
		t.Helper()
		part, err := metric.NewPart(list)
		if err != nil {
			t.Fatal(err)
		}
		for key, has := range want {
			series, err := metric.ParseSeriesKey(key)
			if err != nil {
				t.Fatal(err)
			}
			if got := part.Has(series); got != has {
				t.Errorf("%v has %s: %v, want %v", list, key, got, has)
			}
			selected, err := part.Select(series.Name(), metric.Matchers{})
			if got := selected.Match(series.Tags()); err != nil || got != has {
				t.Errorf("%v selects %s: %v, %v, want %v", list, key, got, err, has)
			}
		}
	}
	f([]metric.Matcher{equal("team", "a")}, map[string]bool{
		`m{team="a"}`: true, `m{team="b"}`: false, `m`: false,
		`__exemplars__{__metric__="m",team="a"}`: true, `__exemplars__{__metric__="m",team="b"}`: false,
		`__metadata__{__metric__="m"}`: false, `__other__{team="a"}`: false,
	})
	f([]metric.Matcher{other}, map[string]bool{
		`m{team="a"}`: true, `m{team="b"}`: false, `m`: true, `__metadata__{__metric__="m"}`: false, `__other__`: false,
	})
	f([]metric.Matcher{app}, map[string]bool{
		`app_x{team="b"}`: true, `x`: false, `__exemplars__{__metric__="app_x"}`: true,
		`__exemplars__{__metric__="x"}`:    false,
		`__metadata__{__metric__="app_x"}`: true, `__metadata__{__metric__="x"}`: false,
	})
	f([]metric.Matcher{app, equal("team", "a")}, map[string]bool{
		`app_x{team="a"}`: true, `app_x{team="b"}`: false, `x{team="a"}`: false,
		`__metadata__{__metric__="app_x"}`:           false,
		`__exemplars__{__metric__="app_x",team="a"}`: true,
	})
	for _, count := range []int{0, metric.PartMatchersMax + 1} {
		if _, err := metric.NewPart(make([]metric.Matcher, count)); err == nil {
			t.Errorf("a part by %d conditions", count)
		}
	}
}

// TestPartCombinesWithQueryMatchers queries with as many matchers as fit, and with one more.
func TestPartCombinesWithQueryMatchers(t *testing.T) {
	part, err := metric.NewPart([]metric.Matcher{{Key: "team", Op: metric.MatchAnyOf, Values: []string{"a"}}})
	if err != nil {
		t.Fatal(err)
	}
	name, err := metric.New("m")
	if err != nil {
		t.Fatal(err)
	}
	for count, fits := range map[int]bool{metric.MatchersMax - 1: true, metric.MatchersMax: false} {
		requested := make([]metric.Matcher, count)
		for i := range requested {
			requested[i] = metric.Matcher{Key: "k", Op: metric.MatchNoneOf, Values: []string{"v"}}
		}
		selection, err := metric.NewSelection(requested)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := part.Select(name, selection); (err == nil) != fits {
			t.Errorf("%d conditions: %v, want fits=%v", count, err, fits)
		}
	}
}
