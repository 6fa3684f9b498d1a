package scrape

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

type stoppedClock struct {
	states.Clock
	now time.Time
}

func (c stoppedClock) Now() time.Time { return c.now }

func TestScrapeEndsWithItsSlot(t *testing.T) {
	t.Parallel()
	hanging := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
	}))
	defer hanging.Close()
	for late, want := range map[time.Duration]target.Health{time.Millisecond: target.Down, jitterMax: target.Unknown} {
		f := someTarget(t, "scrape_interval: 300ms", hanging.Listener.Addr().String())
		s := New(Config{
			Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
			Storage: nopStorage{}, Logger: slog.New(slog.DiscardHandler),
			Cluster: meta.NewView(states.New(t, "a", "b")),
			Clock:   stoppedClock{now: f.slotAt(time.Now()).Add(late)},
		})
		l := newLoop(s, f)
		l.stalled = true // The result counts on a busy machine, too.
		l.scrape(t.Context(), t.Context())
		s.running.Wait()
		if got := l.status().Health; got != want {
			t.Errorf("after a scrape that is %v late the target is %s, want %s", late, got, want)
		}
	}
}

// pausedTransport notices the end of a request late, as a paused process does.
type pausedTransport struct{}

func (pausedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	time.Sleep(2 * stallAfter)
	return nil, r.Context().Err()
}

func TestPausedNodeRepeatsAFailedScrapeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := someTarget(t, "", "a:1")
		f.job.mu.clients = map[string]*http.Client{"": {Transport: pausedTransport{}}}
		s := New(Config{
			Ownership: states.SoleOwner{}, Nodes: states.NoNodes{},
			Storage: nopStorage{}, Cluster: meta.NewView(states.New(t, "a", "b")),
			Clock: stoppedClock{now: f.slotAt(time.Now())},
		})
		l := newLoop(s, f)
		for _, want := range []target.Health{target.Unknown, target.Down} {
			l.scrape(t.Context(), t.Context())
			s.running.Wait()
			if got := l.status().Health; got != want {
				t.Errorf("the target is %s, want %s", got, want)
			}
		}
	})
}

type notOwner struct{ outbound.Ownership }

func (notOwner) Owns(ownership.Task) bool { return false }

func TestFormerOwnerStoresNoFailure(t *testing.T) {
	t.Parallel()
	f := someTarget(t, "", "a:1")
	f.failure = errSamples
	l := newLoop(New(Config{
		Storage: nopStorage{}, Ownership: notOwner{}, Nodes: states.NoNodes{}, Clock: states.Clock{},
	}), f)
	l.scrape(t.Context(), t.Context())
	if got := l.status().Health; got != target.Unknown {
		t.Errorf("the target is %s", got)
	}
}

func TestVerdicts(t *testing.T) {
	t.Parallel()
	of, now := someTarget(t, "scrape_interval: 1m", "a:1"), time.Now()
	before, after := Scrape{At: now.Add(-time.Second)}, Scrape{At: now.Add(time.Minute)}
	f := func(why cause, last Scrape, discovered bool, want verdict) {
		t.Helper()
		e := &ending{activeTarget: of, cause: why, at: now}
		if got := e.judge(last, discovered); got != want {
			t.Errorf("verdict %d, want %d", got, want)
		}
	}
	for _, why := range []cause{stopped, takenOver} {
		f(why, before, true, wait)
		f(why, after, true, markRest)
		f(why, before, false, markRest)
	}
	f(removed, before, false, markRest)
	f(removed, after, false, wait)
	f(removed, before, true, forget)
	f(removed, Scrape{}, false, forget)
}

func TestMarkersPrecedeTheFirstScrapeAfterATakeover(t *testing.T) {
	t.Parallel()
	of := someTarget(t, "scrape_interval: 1m", "a:1")
	due := of.slotAt(time.Now())
	f := func(lastScrape, takeover, want time.Duration) {
		t.Helper()
		e := &ending{activeTarget: of, cause: takenOver}
		e.schedule(due.Add(takeover - takeoverLead))
		e.noteLastScrape(due.Add(lastScrape))
		if got := e.markAt.Sub(due); got != want {
			t.Errorf("the series end %v into the slot, want %v", got, want)
		}
	}
	f(-time.Minute, 2600*time.Millisecond, 2500*time.Millisecond)
	f(-time.Hour, 100*time.Millisecond, 0)
	f(0, 2600*time.Millisecond, time.Minute)
}

func TestEndingsDoNotAccumulate(t *testing.T) {
	t.Parallel()
	f, now := someTarget(t, "scrape_interval: 1m", "a:1"), time.Unix(1000, 0)
	all := New(Config{}).endings
	for i := range uint64(100) {
		at := now.Add(time.Duration(i) * time.Second)
		all.add(f, takenOver, at, seriesSet{})
		all.add(f, stopped, at, seriesSet{i: {}})
	}
	first, last := all.pending[endingID{f.key, takenOver}], all.pending[endingID{f.key, stopped}]
	if len(all.pending) != 2 || first.at.Unix() != 1000 || last.at.Unix() != 1099 || len(last.series) != 100 {
		t.Errorf("%d endings, with %+v and %+v", len(all.pending), first, last)
	}
}

// scrapedHistory has no samples, but a scrape of one target at any time.
type scrapedHistory struct {
	History
	of *activeTarget
}

func (h scrapedHistory) LastScrapes(_ context.Context, at time.Time, _ time.Duration) (map[string]Scrape, error) {
	return map[string]Scrape{h.of.health: {At: at}}, nil
}

func (scrapedHistory) SamplesAt(context.Context, string, time.Time) (promql.Vector, error) {
	return promql.Vector{}, nil
}

// TestLastTakeoverIsResolvedToo matters if the owner before it has died.
func TestLastTakeoverIsResolvedToo(t *testing.T) {
	t.Parallel()
	f := someTarget(t, "", "a:1")
	s := New(Config{History: scrapedHistory{of: f}, Clock: states.Clock{}})
	for _, at := range []int64{1000, 1100, 1200} {
		s.endings.add(f, takenOver, time.Unix(at, 0), seriesSet{})
	}
	rest, err := s.resolve(t.Context(), []*ending{s.endings.pending[endingID{f.key, takenOver}]}, nil)
	if err != nil || len(rest) != 1 || rest[0].at.Unix() != 1200 {
		t.Errorf("%v, with %+v left, want the takeover at 1200", err, rest)
	}
}

func TestChangedURLKeepsTheSlots(t *testing.T) {
	t.Parallel()
	before := someTarget(t, "scrape_interval: 1h", "127.0.0.1:1")
	after := someTarget(t, "scrape_interval: 1h, metrics_path: /other", "127.0.0.1:1")
	now := time.Now()
	if got, want := after.slotAt(now), before.slotAt(now); !got.Equal(want) {
		t.Errorf("due at %v, want %v", got, want)
	}
}
