package scrape

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// nopStorage discards everything.
type nopStorage struct{}

func (nopStorage) Appender(context.Context, target.Slot) storage.AppenderV2 { return nopStorage{} }
func (nopStorage) CommitAll(all []storage.AppenderV2) []error               { return make([]error, len(all)) }

func (nopStorage) Commit() error   { return nil }
func (nopStorage) Rollback() error { return nil }
func (nopStorage) Append(
	storage.SeriesRef, labels.Labels, int64, int64, float64, *histogram.Histogram, *histogram.FloatHistogram,
	storage.AOptions,
) (storage.SeriesRef, error) {
	return 1, nil
}

// trackedMemory is a reservation of any size that records whether it was closed.
type trackedMemory struct{ closed bool }

func (*trackedMemory) Reach(size int64) (int64, bool) { return size, true }
func (*trackedMemory) End() bool                      { return true }
func (c *trackedMemory) Close()                       { c.closed = true }

// TestNoMemoryBetweenScrapes scrapes a target once and checks what its loop retains.
func TestNoMemoryBetweenScrapes(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "a 1\n")
	}))
	defer server.Close()
	f, share := someTarget(t, "fallback_scrape_protocol: PrometheusText0.0.4",
		server.Listener.Addr().String()), &trackedMemory{}
	s := New(Config{
		Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
		Storage: nopStorage{}, Logger: slog.New(slog.DiscardHandler),
		Clock:       stoppedClock{now: f.slotAt(time.Now())},
		Cluster:     meta.NewView(states.New(t, "a", "b")),
		ReserveBody: func(func()) (BodyReservation, bool) { return share, true },
	})
	l := newLoop(s, f)
	l.scrape(t.Context(), t.Context())
	s.running.Wait()
	if l.status().Samples != 1 || !share.closed || l.body != nil {
		t.Errorf("status %+v, memory released: %v, the body kept: %v", l.status(), share.closed, l.body != nil)
	}
}

// TestCacheIsBounded uses responses with different series each time.
func TestCacheIsBounded(t *testing.T) {
	t.Parallel()
	const each = 100
	c, names := newCache(), 0
	serveDNS := func(complete bool) {
		c.begin()
		for range each {
			names++
			name := fmt.Appendf(nil, "a%d", names)
			c.familyOf(name)
			c.markSeen(c.add(name, labels.FromStrings("a", "b")))
		}
		if !complete {
			c.begin()
		}
		c.finish(complete)
	}
	for _, complete := range []bool{false, true, false} {
		for range 100 {
			serveDNS(complete)
			var bytes int64
			for _, k := range c.series {
				bytes += k.bytes()
			}
			for name := range c.families {
				bytes += familyBytes + int64(len(name))
			}
			if c.bytes != bytes {
				t.Fatalf("the cache counts %d bytes, want %d", c.bytes, bytes)
			}
			if kept := len(c.series) + len(c.families); complete && kept != 2*each || kept > 4*each+spareMax {
				t.Fatalf("after %d series, %d series and %d metrics are kept", names, len(c.series), len(c.families))
			}
		}
	}
}

// TestCacheReportsStaleSeries uses responses with random series in random order, some of them duplicated.
func TestCacheReportsStaleSeries(t *testing.T) {
	t.Parallel()
	property.Check(t, func(t *rapid.T) {
		c, before := newCache(), []string{}
		for _, names := range rapid.SliceOf(rapid.SliceOf(rapid.StringMatching("[a-k]x?"))).Draw(t, "responses") {
			c.begin()
			for i, name := range names {
				k := c.find([]byte(name))
				if known := slices.Contains(before, name) || slices.Contains(names[:i], name); (k != nil) != known ||
					known && k.labels.Get("is") != name {
					t.Fatalf("%s was found as %+v after %q and %q", name, k, before, names[:i])
				}
				if k == nil {
					k = c.add([]byte(name), labels.FromStrings("is", name))
				}
				c.markSeen(k)
				k.tracked = true
			}
			var gone []string
			for _, k := range c.finish(true) {
				gone = append(gone, k.labels.Get("is"))
			}
			want := slices.DeleteFunc(before, func(name string) bool { return slices.Contains(names, name) })
			slices.Sort(gone)
			if !slices.Equal(gone, want) {
				t.Fatalf("%q have ended, want %q", gone, want)
			}
			before = slices.Compact(slices.Sorted(slices.Values(names)))
		}
	})
}
