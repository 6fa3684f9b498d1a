package httpapi

import (
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// The log names up to namedSendersMax rejected senders in each namedSendersPeriod.
const (
	namedSendersMax    = 1000
	namedSendersPeriod = 10 * time.Minute
)

// rejectedSenders selects the first rejected write of each sender in a period. Sampling alone would keep showing the
// busiest senders, and hide the others.
type rejectedSenders struct {
	mu struct {
		sync.Mutex
		since time.Time
		named map[rejectedSender]bool
	}
}

type rejectedSender struct{ host, caller, code string }

// name returns the sender of a rejected write if it is due to be logged, and otherwise "".
func (s *rejectedSenders) name(x *response.Exchange, r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // A TCP address has a port.
	if forwarded := forwardedFor(r); forwarded != "" {
		host = forwarded + " via " + host
	}
	sender := rejectedSender{host: host, caller: x.Caller.Name(), code: x.Code()}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.mu.since) >= namedSendersPeriod {
		s.mu.since = time.Now()
		s.mu.named = map[rejectedSender]bool{}
	}
	if s.mu.named[sender] || len(s.mu.named) >= namedSendersMax {
		return ""
	}
	s.mu.named[sender] = true
	return host
}

// isSendersFault reports whether a request has failed for a reason that a retry does not remove.
func isSendersFault(x *response.Exchange) bool {
	return x.Fault != nil && x.Status < response.StatusClientClosedRequest && !response.IsOverload(x.Fault)
}

// isMisdirected reports whether a request may be a write to a wrong path. Scanners have no token.
func isMisdirected(x *response.Exchange, r *http.Request) bool {
	return x.Authenticated && x.Route == routeNone && r.Method == http.MethodPost
}
