package parquet

import (
	"io"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// slowFailure is the time from which a failure of the store is worth remembering.
	slowFailure = 200 * time.Millisecond
	// outageMemory is how long optional reads then leave the store alone, unless it serves another read.
	outageMemory = 15 * time.Second
)

// stalls knows for how long the downloads of queries have waited, and is a circuit breaker for those of optional views.
type stalls struct {
	mu struct {
		sync.Mutex
		running  map[*transfer]time.Time // of the last progress
		failed   string                  // the URL of the store that has last failed slowly
		failedAt time.Time
	}
}

// transfer is the target of a download.
type transfer struct {
	stalls *stalls
	url    string
	to     io.Writer
}

func (t *transfer) Write(p []byte) (int, error) {
	t.stalls.progress(t, time.Now())
	return t.to.Write(p)
}

// watch runs a download to w.
func (s *stalls) watch(view archive.View, w io.Writer, download func(io.Writer) error) (err error) {
	failed := s.hasFailed(view.URL)
	if view.Optional && failed {
		return fault.Newf(fault.Unavailable, outbound.CodeObjectStore,
			"the archive's store %s has failed or stalled in the last %v", view.URL, outageMemory)
	}
	t := &transfer{stalls: s, url: view.URL, to: w}
	began := time.Now()
	if failed { // The stall continues for the queries that have queued behind the one that gave up.
		began = began.Add(-outbound.StallAfter)
	}
	s.progress(t, began)
	defer func() { s.end(t, err) }()
	return download(t)
}

func (s *stalls) hasFailed(url string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failed == url && time.Since(s.mu.failedAt) < outageMemory
}

func (s *stalls) progress(t *transfer, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.running == nil {
		s.mu.running = map[*transfer]time.Time{}
	}
	s.mu.running[t] = at
}

func (s *stalls) end(t *transfer, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	idle := time.Since(s.mu.running[t])
	delete(s.mu.running, t)
	switch {
	case err == nil, outbound.IsArchiveDamage(err):
		s.mu.failed = ""
	case idle >= outbound.StallAfter, idle >= slowFailure && fault.From(err).Code() == outbound.CodeObjectStore:
		s.mu.failed = t.url
		s.mu.failedAt = time.Now()
	}
}

// Stalled implements outbound.ArchiveReader.
func (a *Archive) Stalled(url string) (longest time.Duration) {
	a.stalls.mu.Lock()
	defer a.stalls.mu.Unlock()
	for t, progressed := range a.stalls.mu.running {
		if t.url == url {
			longest = max(longest, time.Since(progressed))
		}
	}
	return longest
}
