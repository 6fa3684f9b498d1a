package admission

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
)

// UnusedAge is when a stopping server closes a connection on which no request has arrived. A request may still arrive on
// a younger one, and net/http waits 5 s for it.
const UnusedAge = 500 * time.Millisecond

// Listener bounds the open connections of clients. It accepts every connection, because only the request shows
// whether it is a link between nodes, which does not count. If there are too many, it closes the one that was idle
// longest.
type Listener struct {
	net.Listener
	connectionsMax int
	began          time.Time
	serving        atomic.Int64 // connections with a request being answered
	mu             struct {
		sync.Mutex
		open map[*limitedConn]struct{}
	}
}

// LimitConnections returns a listener with at most connectionsMax connections.
func LimitConnections(listener net.Listener, connectionsMax int) *Listener {
	l := &Listener{Listener: listener, connectionsMax: connectionsMax, began: time.Now()}
	l.mu.open = map[*limitedConn]struct{}{}
	return l
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		if slices.ContainsFunc(passingErrors, func(e error) bool { return errors.Is(err, e) }) {
			err = passingError{err}
		}
		return nil, err
	}
	c := &limitedConn{Conn: conn, listener: l}
	c.idleSince.Store(l.now())
	if idlest := l.add(c); idlest != nil {
		idlest.drop() // its client opens another one for its next request
	}
	return c, nil
}

// passingErrors are those that accept(2) returns for a moment without memory and for a single connection that failed. The
// server would end for them.
var passingErrors = append([]error{
	syscall.ENOMEM, syscall.ENOBUFS, syscall.EPERM, syscall.EPROTO, syscall.ENOPROTOOPT, syscall.EOPNOTSUPP,
	syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EHOSTUNREACH,
}, platformAcceptErrors...)

// passingError makes net/http wait a moment, and accept again.
type passingError struct{ error }

func (passingError) Timeout() bool   { return false }
func (passingError) Temporary() bool { return true }

// add counts c. It returns the connection to close for it, or nil if there is room or none is idle.
func (l *Listener) add(c *limitedConn) (idlest *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.open) >= l.connectionsMax {
		least := int64(servingNow)
		for other := range l.mu.open {
			if since := other.idleSince.Load(); since < least {
				idlest, least = other, since
			}
		}
	}
	l.mu.open[c] = struct{}{}
	return idlest
}

func (l *Listener) remove(c *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.open, c)
}

func (l *Listener) now() int64 { return int64(time.Since(l.began)) }

// ConnState is the server's ConnState. Links stay open for days and have their own limits.
func (l *Listener) ConnState(conn net.Conn, state http.ConnState) {
	c, ok := conn.(*limitedConn)
	if !ok {
		return
	}
	if state == http.StateActive { // a request has arrived
		c.used.Store(true)
		c.idleSince.Store(l.now())
	}
	if state == http.StateHijacked {
		l.remove(c)
	}
}

// CloseUnused closes connections on which no request has arrived for UnusedAge. Clients keep some in reserve.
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

// servingNow is the idleSince of a connection whose request is being answered. It is later than any time.
const servingNow = 1<<63 - 1

// limitedConn is a connection that counts until it is closed or becomes a link.
type limitedConn struct {
	net.Conn
	listener  *Listener
	idleSince atomic.Int64 // by the listener's now
	used      atomic.Bool  // a request has arrived
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	c.listener.remove(c)
	return c.Conn.Close()
}

// drop closes the connection at once. Close may wait for a client that does not read, to end TLS in order.
func (c *limitedConn) drop() {
	c.listener.remove(c)
	raw := c.Conn
	if encrypted, ok := raw.(*https.Conn); ok {
		raw = encrypted.NetConn()
	}
	_ = raw.Close() // the server notices
}

// NetConn returns the underlying connection, for callers that set socket options.
func (c *limitedConn) NetConn() net.Conn { return c.Conn }

// PlainRejected reports whether the request of ctx came unencrypted to a server that has a certificate.
func PlainRejected(ctx context.Context) bool {
	c, limited := ctx.Value(connKey{}).(*limitedConn)
	if !limited {
		return false
	}
	conn, has := c.Conn.(*https.Conn)
	return has && !conn.Secure()
}

type connKey struct{}

// ConnContext is the server's ConnContext. It lets ServeOn find the connection of a request.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// ServeOn marks the connection of a client's request as serving until done is called, so that it is not closed for others. It returns false when too many
// connections are serving.
func ServeOn(ctx context.Context) (done func(), ok bool) {
	c, limited := ctx.Value(connKey{}).(*limitedConn)
	if !limited {
		return func() {}, true
	}
	c.idleSince.Store(servingNow)
	serving := c.listener.serving.Add(1)
	return func() {
		c.listener.serving.Add(-1)
		c.idleSince.Store(c.listener.now())
	}, serving <= int64(c.listener.connectionsMax)
}
