package compare

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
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

// serveAge returns a server whose every query yields the age of a sample that is scraped at an offset in each minute.
func serveAge(t *testing.T, offset time.Duration) *server {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		at, _ := time.Parse(time.RFC3339, r.FormValue("start"))
		end, _ := time.Parse(time.RFC3339, r.FormValue("end"))
		step, _ := time.ParseDuration(r.FormValue("step") + "s")
		var points []string
		for ; !at.After(end); at = at.Add(step) {
			points = append(points, fmt.Sprintf(`[%d,"%d"]`, at.Unix(), at.Add(-offset).Second()))
		}
		_, _ = fmt.Fprintf(w, `{"status":"success","data":{"result":[{"values":[%s]}]}}`, strings.Join(points, ","))
	}))
	t.Cleanup(s.Close)
	return &server{client: client.New(client.Server{URL: s.URL})}
}

func TestAgesOfSamplesAgree(t *testing.T) {
	r := &round{theirs: serveAge(t, 0), ours: serveAge(t, 25*time.Second), at: time.Unix(1000, 0), step: time.Minute}
	age := &rule{Query: "time() - timestamp(up)"}
	if err := r.compareResults(t.Context(), "age", age, age); err != nil || len(r.Differences) > 0 {
		t.Errorf("got %v, %v, want no differences", r.Differences, err)
	}
}

func TestPushedSeriesAreKnown(t *testing.T) {
	f := func(job string, theirs, ours, want int) {
		t.Helper()
		s := &server{targets: []target{{Labels: map[string]string{"job": "scraped"}}}}
		r := &round{theirs: s, ours: s}
		r.compareCounts(job, map[string]int{"orders": theirs}, map[string]int{"orders": ours})
		if len(r.Differences) != 1 || r.Unexpected() != want {
			t.Errorf("got %v, want %d unexpected", r.Differences, want)
		}
	}
	f("", 0, 1, 0)
	f("pushed", 0, 1, 0)
	f("pushed", 1, 0, 1)
	f("pushed", 1, 2, 1)
	f("scraped", 0, 1, 1)
}

func TestLimitsOfGroupsDiffer(t *testing.T) {
	limited := func(limit int) *server {
		s := serveAge(t, 0)
		s.rules = indexRules([]group{{Name: "g", Limit: limit, Rules: []*rule{{Name: "r", Query: "up"}}}})
		return s
	}
	r := &round{theirs: limited(0), ours: limited(5), at: time.Unix(1000, 0), step: time.Minute}
	want := []Difference{{Kind: "rule", Subject: "g/r limit", Prometheus: "0", Cluster: "5"}}
	if err := r.compareRules(t.Context()); err != nil || !slices.Equal(r.Differences, want) {
		t.Errorf("got %v, %v, want %v", r.Differences, err, want)
	}
}
