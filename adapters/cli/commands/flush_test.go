package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// flushAttempt is the backlog that the polls during one request see, and the status with which that ends.
type flushAttempt struct {
	backlogs []int
	status   int
}

// flushServer plays attempts.
type flushServer struct {
	polled   chan int
	mu       sync.Mutex
	attempts []flushAttempt
	backlog  int
}

// ServeHTTP implements http.Handler.
func (f *flushServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		f.mu.Lock()
		defer f.mu.Unlock()
		select {
		case f.backlog = <-f.polled:
		default:
		}
		_, _ = fmt.Fprintf(w, `{"nodes":[{"sealed":{"seal_backlog_bytes":%d}},{"sealed":{"erase_backlog_bytes":1}}]}`,
			f.backlog)
		return
	}
	f.mu.Lock()
	attempt := f.attempts[0]
	f.attempts = f.attempts[1:]
	f.mu.Unlock()
	for _, backlog := range attempt.backlogs {
		f.polled <- backlog
	}
	if attempt.status == http.StatusOK {
		_, _ = fmt.Fprint(w, `{"flushed":true}`)
		return
	}
	w.WriteHeader(attempt.status)
	codes := map[int]string{http.StatusServiceUnavailable: "not_flushed", http.StatusGatewayTimeout: "timeout"}
	_, _ = fmt.Fprintf(w, `{"error":{"code":%q,"message":"not done"}}`, codes[attempt.status])
}

func TestFlushGoesOnWhileTheBacklogFalls(t *testing.T) {
	const done, unavailable, timeout = http.StatusOK, http.StatusServiceUnavailable, http.StatusGatewayTimeout
	f := func(wantShown string, attempts ...flushAttempt) {
		t.Helper()
		played := &flushServer{polled: make(chan int), attempts: attempts}
		server := httptest.NewServer(played)
		defer server.Close()
		var out strings.Builder
		s := &session{Client: client.New(client.Server{URL: server.URL}), stdout: &out, stderr: &out}
		defer s.Close()
		err := runFlush(t.Context(), s, time.Millisecond)
		if (err == nil) != (attempts[len(attempts)-1].status == done) || len(played.attempts) > 0 ||
			!strings.Contains(out.String(), wantShown) {
			t.Errorf(
				"%v: %v with %d attempts left, want %q in\n%s",
				attempts,
				err,
				len(played.attempts),
				wantShown,
				&out,
			)
		}
	}
	f("40 B to seal, 1 B to erase\nall samples are in the files",
		flushAttempt{[]int{0, 90, 80}, timeout}, flushAttempt{[]int{60}, unavailable}, flushAttempt{[]int{40}, done})
	f("80 B to seal", flushAttempt{[]int{90, 80}, timeout}, flushAttempt{[]int{95, 80}, timeout})
	f("90 B to seal", flushAttempt{[]int{90}, unavailable})
	f("80 B to seal", flushAttempt{[]int{90, 80}, http.StatusInternalServerError})
}
