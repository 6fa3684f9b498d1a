package admission

import (
	"io"
	"net/http"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

const (
	// discardBytesMax bounds the bytes discarded from one body. ReadTimeoutMax bounds the time.
	discardBytesMax = 256 << 20
	// DiscardsMax bounds the bodies that are discarded at the same time.
	DiscardsMax = 64
)

// Discards drains the bodies of requests that were rejected before they had fully arrived. Many clients read the
// response only after sending everything. Closing the connection earlier would reset it and lose the response.
type Discards struct {
	mu struct {
		sync.Mutex
		stopped bool
		running []*response.Exchange // oldest first
	}
}

// Run discards the rest of body if x was rejected early. If too many discards are running, it aborts the oldest.
func (d *Discards) Run(x *response.Exchange, body io.Reader) {
	if !x.RejectedEarly || http.NewResponseController(x).Flush() != nil || !d.enter(x) {
		return
	}
	defer d.leave(x)
	_, _ = io.CopyN(io.Discard, body, discardBytesMax) // errors do not matter: the response is sent
}

func (d *Discards) enter(x *response.Exchange) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.stopped {
		return false
	}
	if len(d.mu.running) == DiscardsMax {
		d.mu.running[0].AbortRead()
		d.mu.running = slices.Delete(d.mu.running, 0, 1)
	}
	d.mu.running = append(d.mu.running, x)
	return true
}

func (d *Discards) leave(x *response.Exchange) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.Index(d.mu.running, x); i >= 0 {
		d.mu.running = slices.Delete(d.mu.running, i, i+1)
	}
}

// Stop ends all discards, so that a stopping server does not wait for them.
func (d *Discards) Stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.stopped = true
	for _, x := range d.mu.running {
		x.AbortRead()
	}
}
