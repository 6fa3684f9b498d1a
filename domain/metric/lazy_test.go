package metric_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// countingParser parses series keys and counts its calls.
type countingParser struct{ calls int }

func (p *countingParser) ParseSeries(head, tail []byte) (metric.Series, error) {
	p.calls++
	return metric.ParseSeriesKey(string(head) + string(tail))
}

func TestLazySeriesIsParsedOnceAndOnlyOnDemand(t *testing.T) {
	parser := &countingParser{}
	lazy := metric.LazySeries{Parser: parser, Head: []byte("up"), Tail: []byte(`{job="a"}`), KeyBytesMax: 64}
	s := lazy.Handle("memo")
	if s.IsZero() || !s.IsLazy() || s.IsClusterState() || s.KeyBytesMax() != 64 ||
		s.Attached() != "memo" ||
		!(metric.Part{}).Has(s) || parser.calls != 0 {
		t.Fatalf("an unparsed series has wrong properties, or was parsed %d times", parser.calls)
	}
	want, err := metric.ParseSeriesKey(`up{job="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	for name, same := range map[string]func(metric.Series) bool{
		"Key":      func(s metric.Series) bool { return s.Key() == want.Key() },
		"Name":     func(s metric.Series) bool { return s.Name() == want.Name() },
		"Tags":     func(s metric.Series) bool { return metric.CompareTags(s.Tags(), want.Tags()) == 0 },
		"KeyHash":  func(s metric.Series) bool { return s.KeyHash() == want.KeyHash() },
		"NameHash": func(s metric.Series) bool { return s.NameHash() == want.NameHash() },
		"Attach":   func(s metric.Series) bool { a := s.Attach(1); return !a.IsLazy() && a.Key() == want.Key() },
	} {
		parser.calls = 0
		if s := lazy.Handle(nil); !same(s) || s.Key() != want.Key() || parser.calls != 1 {
			t.Errorf("%s differs, or the series was parsed %d times", name, parser.calls)
		}
	}
}

func TestLazySeriesRemembersOnlyThePartThatHasIt(t *testing.T) {
	parser := &countingParser{}
	lazy := metric.LazySeries{Parser: parser, Head: []byte(`up{job="a"}`)}
	f := func(job string, want bool, wantCalls int) {
		t.Helper()
		part, err := metric.NewPart([]metric.Matcher{{Key: "job", Op: metric.MatchAnyOf, Values: []string{job}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := part.Has(lazy.Handle(nil)); got != want || parser.calls != wantCalls {
			t.Fatalf("job %s: Has = %v after %d parses, want %v after %d", job, got, parser.calls, want, wantCalls)
		}
	}
	f("b", false, 1)
	f("b", false, 2)
	f("a", true, 3)
	f("a", true, 3)
	f("b", false, 4)
}
