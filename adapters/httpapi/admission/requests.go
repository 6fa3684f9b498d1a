// Package admission limits the resources that clients use before an endpoint runs: connections, requests in flight, and
// the memory and time for reading bodies. It also weighs reads, reads bodies and discards those of rejected requests.
package admission

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The errors of requests that exceed a limit of the node.
var (
	ErrTooManyConnections = fault.New(fault.Unavailable, "too_many_connections",
		"too many open connections; try again shortly or use another node").WithRetryAfter(response.RetryAfterOverload)
	ErrTooManyRequests = fault.New(fault.Exhausted, "too_many_requests",
		"too many requests in flight; try again shortly or use another node").
		WithRetryAfter(response.RetryAfterOverload)
	ErrTooManyBytes = fault.New(fault.Exhausted, "too_many_bytes",
		"the memory budget for request bodies is exhausted; try again shortly or use another node").
		WithRetryAfter(response.RetryAfterOverload)
)

// InFlight counts the requests in flight.
type InFlight struct {
	mu struct {
		sync.Mutex
		count   int
		waiters []chan struct{} // closed when count becomes 0
	}
}

// Enter counts a request, unless countMax are already in flight. A negative countMax disables the limit.
func (f *InFlight) Enter(countMax int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if countMax >= 0 && f.mu.count >= countMax {
		return false
	}
	f.mu.count++
	return true
}

// Leave ends a request that Enter counted.
func (f *InFlight) Leave() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.count--
	if f.mu.count == 0 {
		for _, w := range f.mu.waiters {
			close(w)
		}
		f.mu.waiters = nil
	}
}

// Idle returns a channel that is closed when no request is in flight.
func (f *InFlight) Idle() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := make(chan struct{})
	if f.mu.count == 0 {
		close(w)
	} else {
		f.mu.waiters = append(f.mu.waiters, w)
	}
	return w
}
