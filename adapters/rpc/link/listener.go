package link

import (
	"context"
	"net"
	"sync"
)

// Listener is a net.Listener for the links of one purpose. It lets an http.Server accept them.
type Listener struct {
	conns  chan *Conn
	closed chan struct{}
	once   sync.Once
}

// NewListener returns an open listener.
func NewListener() *Listener { return &Listener{conns: make(chan *Conn), closed: make(chan struct{})} }

// Serve is the acceptor that passes links to Accept. It returns once the connection is closed.
func (l *Listener) Serve(ctx context.Context, conn *Conn) {
	select {
	case l.conns <- conn:
	case <-l.closed:
		_ = conn.Close() // never used
		return
	case <-ctx.Done():
		_ = conn.Close() // never used
		return
	}
	select {
	case <-conn.Closed():
	case <-ctx.Done():
		_ = conn.Close() // the HTTP server sees the closed connection
	}
}

// Accept implements net.Listener. It returns a *Conn.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Accepted connections stay open.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return addr{} }

type addr struct{}

func (addr) Network() string { return "raftmetrics-link" }
func (addr) String() string  { return Path }
