package scrape

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
)

// TestBudgetFailsTheLargeTarget lets one target fill the budget.
func TestBudgetFailsTheLargeTarget(t *testing.T) {
	b := &budget{bytesMax: 6400}
	steady, hog, small := reservation{of: b}, reservation{of: b}, reservation{of: b}
	f := func(what string, r *reservation, bytes int64, want bool) {
		t.Helper()
		if got := r.grow(bytes); got != want {
			t.Errorf("%s: grow(%d)=%v with %d used, want %v", what, bytes, got, b.used.Load(), want)
		}
	}
	steady.resize(3000)
	f("what is left", &hog, 3400, true)
	f("more than is left", &hog, 3401, false)
	f("a modest target", &small, 100, true)
	f("modest growth", &steady, 3100, true)
	f("more growth", &steady, 3101, false)
	hog.resize(0)
	f("what the other has released", &steady, 6300, true)
}

// TestBodiesOfAnyLength reads bodies that are shorter and longer than the one before.
func TestBodiesOfAnyLength(t *testing.T) {
	var text []byte
	for i := 0; len(text) < 3*len(chunk{}); i++ {
		text = strconv.AppendInt(text, int64(i), 10)
	}
	for _, last := range []int{0, 1000, len(text)} {
		for _, size := range []int{0, 1, bytes.MinRead, 2000, len(chunk{}) + bytes.MinRead, len(text)} {
			var got bytes.Buffer
			err := (&fetcher{last: last}).read(iotest.HalfReader(bytes.NewReader(text[:size])), &got, &trackedMemory{})
			if err != nil || !bytes.Equal(got.Bytes(), text[:size]) {
				t.Errorf("%d bytes after %d: read %d, %v", size, last, got.Len(), err)
			}
		}
	}
}

// TestSeriesOfOtherWritersAreNotInherited has a scrape that reported one series.
func TestSeriesOfOtherWritersAreNotInherited(t *testing.T) {
	f := someTarget(t, "", "host:1")
	for names, want := range map[string]int{"up a": 3, "up a pushed": 2} {
		var samples promql.Vector
		for name := range strings.FieldsSeq(reportKept + " " + names) {
			ls := labels.FromStrings("__name__", name, "instance", "host:1", "job", "a")
			samples = append(samples, promql.Sample{Metric: ls, F: 1})
		}
		if got := f.ownSeries(samples); len(got) != want {
			t.Errorf("of %s it inherits %v, want %d series", names, got, want)
		}
	}
}

// TestWaitingScrapesFitIntoTheBudget counts how many scrapes of a target begin while only the first is stored.
func TestWaitingScrapesFitIntoTheBudget(t *testing.T) {
	f := someTarget(t, "", "host:1")
	for sampleBytes, want := range map[int64]int{10: commitsMax, 3000: 2, 6400: 1} {
		synctest.Test(t, func(t *testing.T) {
			l := newLoop(New(Config{SeriesBytesMax: 6400}), f)
			l.memory.resize(sampleBytes)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			time.AfterFunc(time.Second, l.release)
			entered := 0
			for entered < 2*commitsMax && l.acquire(ctx) {
				entered++
			}
			if entered != want+1 {
				t.Errorf("with %d bytes each, %d scrapes began, want %d", sampleBytes, entered, want+1)
			}
		})
	}
}
