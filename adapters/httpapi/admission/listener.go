package admission

import (
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
)

// UnusedAge is the age at which a stopping server closes a connection that has carried no request. A request may still
// arrive on a younger one, and net/http waits 5 s for it.
const UnusedAge = 500 * time.Millisecond

// Listener bounds the open client connections. It accepts every connection, because only the request shows whether it
// is a link between nodes, which is exempt. At the limit it evicts the connection that has been idle longest.
type Listener struct {
	net.Listener
	connectionsMax int
	began          time.Time
	serving        atomic.Int64 // connections with a request in flight
	headers        headerBudget
	mu             struct {
		sync.Mutex
		open map[*limitedConn]struct{}
	}
}

// LimitConnections returns a listener with at most connectionsMax connections.
func LimitConnections(listener net.Listener, connectionsMax int) *Listener {
	l := &Listener{Listener: listener, connectionsMax: connectionsMax, began: time.Now()}
	l.mu.open = map[*limitedConn]struct{}{}
	l.headers.mu.large = map[*limitedConn]int64{}
	return l
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		if slices.ContainsFunc(transientErrors, func(e error) bool { return errors.Is(err, e) }) {
			err = transientError{err}
		}
		return nil, err
	}
	c := &limitedConn{Conn: conn, listener: l}
	c.idleSince.Store(l.now())
	if idlest := l.add(c); idlest != nil {
		idlest.drop() // the client reconnects for its next request
	}
	return c, nil
}

// transientErrors are the errors that accept(2) returns during a brief memory shortage or for a single failed
// connection. net/http would treat them as fatal.
var transientErrors = append([]error{
	syscall.ENOMEM, syscall.ENOBUFS, syscall.EPERM, syscall.EPROTO, syscall.ENOPROTOOPT, syscall.EOPNOTSUPP,
	syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EHOSTUNREACH,
}, platformAcceptErrors...)

// transientError makes net/http back off and accept again.
type transientError struct{ error }

func (transientError) Timeout() bool   { return false }
func (transientError) Temporary() bool { return true }

// add registers c. It returns the connection to evict, or nil if the limit is not reached or none is idle.
func (l *Listener) add(c *limitedConn) (idlest *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.open) >= l.connectionsMax {
		least := int64(math.MaxInt64)
		for other := range l.mu.open {
			if since := other.idleSince.Load(); since < least && other.requests.Load() == 0 {
				idlest, least = other, since
			}
		}
	}
	l.mu.open[c] = struct{}{}
	return idlest
}

func (l *Listener) remove(c *limitedConn) {
	l.headers.release(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.open, c)
}

func (l *Listener) now() int64 { return int64(time.Since(l.began)) }

// ConnState is the hook for http.Server.ConnState. It stops counting hijacked connections, because links stay open for
// days and have their own limits.
func (l *Listener) ConnState(conn net.Conn, state http.ConnState) {
	c, ok := conn.(*limitedConn)
	if !ok {
		return
	}
	c.active.Store(state == http.StateActive || state == http.StateHijacked)
	if state == http.StateIdle {
		l.headers.release(c)
	}
	if state == http.StateActive { // a request has arrived
		c.used.Store(true)
		c.idleSince.Store(l.now())
	}
	if state == http.StateHijacked {
		l.remove(c)
	}
}

// CloseUnused closes connections that are at least UnusedAge old and have carried no request. Clients keep such spare
// connections.
func (l *Listener) CloseUnused() {
	var unused []*limitedConn
	l.mu.Lock()
	for c := range l.mu.open {
		if !c.used.Load() && l.now()-c.idleSince.Load() >= int64(UnusedAge) {
			unused = append(unused, c)
		}
	}
	l.mu.Unlock()
	for _, c := range unused {
		c.drop() // no request is lost
	}
}

// limitedConn is a connection that counts until it is closed or becomes a link.
type limitedConn struct {
	net.Conn
	listener  *Listener
	idleSince atomic.Int64 // on the clock of Listener.now
	used      atomic.Bool  // a request has arrived
	requests  atomic.Int64 // in flight; HTTP/2 has several
	active    atomic.Bool  // with HTTP/1: the headers have been read
	meter     headerMeter
	charged   atomic.Int64 // see headerBudget
}

// Read implements net.Conn. It closes a connection whose first request is late: after looking for the preface of HTTP/2
// in vain, net/http would wait a second time, and serve the request with a canceled context.
func (c *limitedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if largest := c.listener.headers.charge(c, c.meter.cost(p[:n], c.active.Load())); largest != nil {
		largest.drop()
	}
	if err != nil && !c.used.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
		c.drop()
	}
	return n, err
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	c.listener.remove(c)
	return c.Conn.Close()
}

// drop closes the connection immediately. Close, in contrast, shuts down TLS gracefully and may block on a client that
// does not read.
func (c *limitedConn) drop() {
	c.listener.remove(c)
	raw := c.Conn
	if encrypted, ok := raw.(*https.Conn); ok {
		raw = encrypted.NetConn()
	}
	_ = raw.Close() // the server sees the closed connection
}

// NetConn returns the underlying connection, for callers that set socket options.
func (c *limitedConn) NetConn() net.Conn { return c.Conn }

// IsPlaintextRejected reports whether the request of ctx arrived unencrypted at a server that has a certificate.
func IsPlaintextRejected(ctx context.Context) bool {
	c, limited := ctx.Value(connKey{}).(*limitedConn)
	if !limited {
		return false
	}
	conn, has := c.Conn.(*https.Conn)
	return has && !conn.Secure()
}

type connKey struct{}

// ConnContext is the hook for http.Server.ConnContext. It lets MarkServing find the connection of a request.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// MarkServing marks the connection of a client's request as serving until done is called, which protects it from
// eviction. It returns false if too many connections are serving.
func MarkServing(ctx context.Context) (done func(), ok bool) {
	c, limited := ctx.Value(connKey{}).(*limitedConn)
	if !limited {
		return func() {}, true
	}
	c.listener.headers.release(c)
	ok = c.requests.Add(1) > 1 || c.listener.serving.Add(1) <= int64(c.listener.connectionsMax)
	return func() {
		c.idleSince.Store(c.listener.now())
		if c.requests.Add(-1) == 0 {
			c.listener.serving.Add(-1)
		}
	}, ok
}
