package httpapi

import (
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// The log names up to namedSendersMax rejected senders in each namedSendersPeriod. Each wrong path of a sender counts
// as one, up to namedPathsMax.
const (
	namedSendersMax    = 1000
	namedPathsMax      = 5
	namedSendersPeriod = 10 * time.Minute
)

// rejectedSenders selects the first rejected write of each sender in a period. Sampling alone would keep showing the
// busiest senders, and hide the others.
type rejectedSenders struct {
	mu struct {
		sync.Mutex
		since time.Time
		named map[rejectedSender][]string // the wrong paths, or ""
		lines int
	}
}

type rejectedSender struct{ host, caller, code string }

// name returns the sender of a rejected write if it is due to be logged, and otherwise "".
func (s *rejectedSenders) name(x *response.Exchange, r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // A TCP address has a port.
	if forwarded := forwardedFor(r); forwarded != "" {
		host = forwarded + " via " + host
	}
	sender, path := rejectedSender{host: host, caller: x.Caller.Name(), code: x.Code()}, wrongPath(x, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.mu.since) >= namedSendersPeriod {
		s.mu.since = time.Now()
		s.mu.named = map[rejectedSender][]string{}
		s.mu.lines = 0
	}
	paths := s.mu.named[sender]
	if slices.Contains(paths, path) || len(paths) >= namedPathsMax || s.mu.lines >= namedSendersMax {
		return ""
	}
	s.mu.named[sender] = append(paths, path)
	s.mu.lines++
	return host
}

// isSendersFault reports whether a request has failed for a reason that a retry does not remove.
func isSendersFault(x *response.Exchange) bool {
	return x.Fault != nil && x.Status < response.StatusClientClosedRequest && !response.IsOverload(x.Fault)
}
