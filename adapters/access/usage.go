package access

import (
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// requestsRetryAfter is the Retry-After for a token that exceeds its concurrency limit.
const requestsRetryAfter = time.Second

// usage tracks a token's consumption of its limits. It survives reloads of the token file.
type usage struct {
	mu struct {
		sync.Mutex
		requests int64     // in flight
		samples  float64   // remaining quota; negative after a large write
		at       time.Time // when samples was last updated
	}
}

// Enter counts a request until leave is called, or returns an error if the token is at its concurrency limit.
func (c Caller) Enter() (leave func(), err error) {
	if c.requestsMax == 0 {
		return func() {}, nil
	}
	u := &c.usage.mu
	u.Lock()
	defer u.Unlock()
	if u.requests >= c.requestsMax {
		return nil, fault.Newf(fault.Exhausted, "token_requests",
			"the token %s is at its limit of concurrent requests (%d); wait for a response before sending the next",
			c.name, c.requestsMax).
			WithDetail("limit", c.requestsMax).WithRetryAfter(requestsRetryAfter)
	}
	u.requests++
	return func() {
		u.Lock()
		defer u.Unlock()
		u.requests--
	}, nil
}

// admit charges samples to the token's rate limit, or returns an error if the quota is exhausted. A request may exceed
// one second's quota, in which case later ones wait longer. begun reports whether samples of the same request were
// already admitted.
func (c Caller) admit(samples int, begun *bool) error {
	u := &c.usage.mu
	u.Lock()
	defer u.Unlock()
	now, rate := time.Now(), float64(c.samplesMax)
	if u.at.IsZero() {
		u.samples = rate
	} else {
		u.samples = min(rate, u.samples+rate*now.Sub(u.at).Seconds())
	}
	u.at = now
	if u.samples <= 0 && !*begun {
		wait := time.Duration((1 - u.samples) / rate * float64(time.Second))
		return fault.Newf(fault.Exhausted, "token_samples",
			"the token %s may store %d samples a second; send the write again later", c.name, c.samplesMax).
			WithDetail("limit", c.samplesMax).WithRetryAfter(wait)
	}
	u.samples -= float64(samples)
	*begun = true
	return nil
}
