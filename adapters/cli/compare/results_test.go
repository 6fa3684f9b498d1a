package compare

import (
	"math"
	"slices"
	"testing"
)

func TestAgree(t *testing.T) {
	f := func(a, b *span, want bool) {
		t.Helper()
		if agree(a, b, 0.01) != want || agree(b, a, 0.01) != want {
			t.Errorf("agree(%v, %v) is not %v", a, b, want)
		}
	}
	steady := func(value float64) *span { return &span{low: value, high: value} }
	f(steady(100), steady(100.5), true)
	f(steady(100), steady(102), false)
	f(steady(0), steady(1e-9), false)
	f(&span{low: 10, high: 14}, &span{low: 16, high: 20}, true)
	f(&span{low: 10, high: 14}, &span{low: 30, high: 34}, false)
	f(steady(1), nil, false)
	for _, special := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		f(steady(special), steady(special), true)
		f(steady(special), steady(1), false)
	}
}

func TestOnlyWhatWasUnexpectedBeforePersists(t *testing.T) {
	got := persisting(
		[]Difference{{Subject: "lasting", Cluster: "1"}, {Subject: "flapping", Known: true}, {Subject: "over"}},
		[]Difference{{Subject: "lasting", Cluster: "2"}, {Subject: "flapping"}, {Subject: "new"}, {Known: true}},
	)
	if want := []Difference{{Subject: "lasting", Cluster: "2"}, {Known: true}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
