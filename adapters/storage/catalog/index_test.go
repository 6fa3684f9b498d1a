package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

var (
	anyKey     = rapid.SampledFrom([]string{"host", "rack", "zone", "none"})
	anyTag     = rapid.Map(rapid.IntRange(0, 12), func(i int) string { return fmt.Sprint("v", i) })
	anyPattern = rapid.SampledFrom([]string{"v1.*", "v[0-5]", ".*", ".+", "", "none", "v1|"})
)

func anySelection(r *rapid.T) metric.Matchers {
	type id struct {
		key string
		op  metric.MatcherOp
	}
	byID := map[id]metric.Matcher{}
	for range rapid.IntRange(1, 4).Draw(r, "matchers") {
		m := metric.Matcher{Key: anyKey.Draw(r, "key"), Op: metric.MatcherOp(rapid.Uint8Range(1, 3).Draw(r, "op"))}
		if m.Op == metric.MatchPattern {
			m.Values = []string{anyPattern.Draw(r, "pattern")}
		} else {
			m.Values = rapid.SliceOfN(anyTag, 1, 4).Draw(r, "values")
		}
		byID[id{m.Key, m.Op}] = m
	}
	var list []metric.Matcher
	for _, m := range byID {
		list = append(list, m)
	}
	m, err := metric.NewSelection(list)
	if err != nil {
		r.Fatalf("NewSelection(%v): %v", list, err)
	}
	return m
}

// TestIndexEqualsMatching selects series while the metric changes: with too few series for an index, without an index
// or with one that lacks newer series or has removed ones, and for a list that is older than the index.
func TestIndexEqualsMatching(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		c := catalog.New(0)
		unique := 0
		type state struct {
			list catalog.List
			ids  []catalog.SeriesID
		}
		var states []state
		for range rapid.IntRange(1, 4).Draw(r, "rounds") {
			grow := rapid.SampledFrom([]int{1, 50, 100, 1500}).Draw(r, "grow")
			modulus := rapid.IntRange(1, 13).Draw(r, "modulus")
			var keys []string
			for range grow {
				unique++
				switch unique % 4 {
				case 0:
					keys = append(keys, fmt.Sprintf(`m{host="v%d",n="%d"}`, unique%modulus, unique))
				case 1:
					keys = append(keys, fmt.Sprintf(`m{n="%d",rack="v%d"}`, unique, unique%modulus))
				default:
					keys = append(keys,
						fmt.Sprintf(`m{host="v%d",n="%d",zone="v%d"}`, unique%modulus, unique, unique%7))
				}
			}
			p, err := c.Prepare(keys, nil, outbound.SeriesLimits{}, nil)
			if err != nil {
				r.Fatalf("Prepare: %v", err)
			}
			c.Define(p)
			id, series, _ := c.Metric(metricName(r, "m"))
			if rapid.Bool().Draw(r, "build") {
				c.Index(id).Build(c.Series(), series)
			}
			if of := rapid.SampledFrom([]int{0, 2, 40}).Draw(r, "remove"); of > 0 {
				for _, s := range series {
					c.Forget(s)
					if int(s)%of > 0 {
						c.Observe(s, 1, 1)
					}
				}
				if removal := c.WithoutEmpty(); removal != nil {
					c.Replace(removal)
				}
				id, series, _ = c.Metric(metricName(r, "m"))
			}
			states = append(states, state{c.Series(), series})
			for range 3 {
				m, now := anySelection(r), rapid.SampledFrom(states).Draw(r, "state")
				var want []catalog.SeriesID
				for _, id := range now.ids {
					if s, _ := now.list.At(id); m.Match(s.Tags()) {
						want = append(want, id)
					}
				}
				got, err := c.Index(id).Select(r.Context(), now.list, now.ids, m)
				removed := func(id catalog.SeriesID) bool { return !c.Series().Has(id) }
				got, want = slices.DeleteFunc(slices.Clone(got), removed), slices.DeleteFunc(want, removed)
				if err != nil || !slices.Equal(got, want) {
					r.Fatalf("of %d series Select(%v)=%v, %v, want %v", len(now.ids), m.List(), got, err, want)
				}
				if few, ok := c.SelectFew(now.ids, m); ok && !slices.Equal(slices.DeleteFunc(few, removed), want) {
					r.Fatalf("of %d series SelectFew(%v)=%v, want %v", len(now.ids), m.List(), few, want)
				}
			}
		}
	})
}

// countdownContext is a context that is canceled after a number of checks.
type countdownContext struct {
	context.Context
	left int
}

func (f *countdownContext) Err() error {
	f.left--
	if f.left < 0 {
		return context.Canceled
	}
	return nil
}

// TestMatchingStopsBetweenValues ends the context while a pattern is tried on values: of a metric with an index, of one
// with too few series for an index, and of the few series that another condition selects.
func TestMatchingStopsBetweenValues(t *testing.T) {
	f := func(series int, list ...metric.Matcher) {
		t.Helper()
		c := catalog.New(0)
		for i := range series {
			define(t, c, fmt.Sprintf(`m{host="%03d",rack="%d"}`, i, i/20))
		}
		m, err := metric.NewSelection(append(list,
			metric.Matcher{Key: "host", Op: metric.MatchPattern, Values: []string{".*[0-9]"}}))
		if err != nil {
			t.Fatal(err)
		}
		id, ids, _ := c.Metric(name(t, "m"))
		c.Index(id).Build(c.Series(), ids)
		burning := &countdownContext{Context: context.Background(), left: 10}
		if got, err := c.Index(id).Select(burning, c.Series(), ids, m); !errors.Is(err, context.Canceled) ||
			burning.left < -3 {
			t.Errorf("of %d series selected %v, %v, and looked %d times at a context that had ended",
				series, got, err, -burning.left)
		}
	}
	f(1000)
	f(60)
	f(1000, metric.Matcher{Key: "rack", Op: metric.MatchAnyOf, Values: []string{"7"}})
}

func metricName(r *rapid.T, text string) metric.Metric {
	n, err := metric.New(text)
	if err != nil {
		r.Fatalf("New: %v", err)
	}
	return n
}

// BenchmarkIndex measures building and querying an index of 100,000 series with three tags.
func BenchmarkIndex(b *testing.B) {
	c := catalog.New(0)
	var keys []string
	for i := range 100_000 {
		keys = append(keys, fmt.Sprintf(`m{host="host-%06d",rack="r%03d",region="eu-%d"}`, i, i%500, i%5))
	}
	p, err := c.Prepare(keys, nil, outbound.SeriesLimits{}, nil)
	if err != nil {
		b.Fatal(err)
	}
	c.Define(p)
	list := c.Series()
	ids := make([]catalog.SeriesID, list.Len())
	for i := range ids {
		ids[i] = catalog.SeriesID(i)
	}
	b.Run("build", func(b *testing.B) {
		for b.Loop() {
			(&catalog.Index{}).Build(list, ids)
		}
	})
	index := &catalog.Index{}
	index.Build(list, ids)
	b.Run("few series", func(b *testing.B) { // without an index
		one := selection(b, metric.Matcher{Key: "host", Op: metric.MatchAnyOf, Values: []string{"host-000007"}})
		for b.Loop() {
			if matched, err := index.Select(b.Context(), list, ids[:50], one); err != nil || len(matched) != 1 {
				b.Fatalf("%v, %v", matched, err)
			}
		}
	})
	for name, m := range map[string]metric.Matcher{
		"one":     {Key: "host", Op: metric.MatchAnyOf, Values: []string{"host-000007"}},
		"region":  {Key: "region", Op: metric.MatchAnyOf, Values: []string{"eu-1"}},
		"not":     {Key: "rack", Op: metric.MatchNoneOf, Values: []string{"r001"}},
		"pattern": {Key: "rack", Op: metric.MatchPattern, Values: []string{"r0[0-4].*"}},
	} {
		b.Run(name, func(b *testing.B) {
			selected := 0
			for b.Loop() {
				matched, err := index.Select(b.Context(), list, ids, selection(b, m))
				if err != nil {
					b.Fatal(err)
				}
				selected = len(matched)
			}
			b.ReportMetric(float64(selected), "series")
		})
	}
}

func selection(b *testing.B, list ...metric.Matcher) metric.Matchers {
	b.Helper()
	m, err := metric.NewSelection(list)
	if err != nil {
		b.Fatal(err)
	}
	return m
}
