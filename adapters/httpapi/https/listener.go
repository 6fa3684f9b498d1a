package https

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// recordHandshake is the first byte that a TLS client sends. No HTTP method begins with it.
	recordHandshake = 0x16
	// handshakeWriteMax bounds the time for sending the server's part of the handshake.
	handshakeWriteMax = 5 * time.Second
)

// Listener accepts connections that are encrypted if the client begins with TLS.
type Listener struct {
	net.Listener
	Certificate *Certificate
	// Failed is called after each handshake that failed. It must not block.
	Failed func(remote net.Addr, err error)
}

// Accept implements net.Listener. It does not wait for the client to send anything.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn, listener: l}, nil
}

// Conn is a connection whose first Read detects whether it uses TLS. Nothing may be written before that.
type Conn struct {
	net.Conn
	listener *Listener
	first    sync.Once
	err      error // returned by detect
	begin    [1]byte
	plain    *prefixedConn            // nil for encrypted connections
	secured  atomic.Pointer[tls.Conn] // nil for plain connections
}

// Secure reports whether the connection is encrypted. It is valid after the first Read.
func (c *Conn) Secure() bool { return c.secured.Load() != nil }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	c.first.Do(c.detect)
	switch {
	case c.err != nil:
		return 0, c.err
	case c.plain != nil:
		return c.plain.Read(p)
	}
	return c.secured.Load().Read(p)
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	if secured := c.secured.Load(); secured != nil {
		return secured.Write(p)
	}
	return c.Conn.Write(p)
}

// Close implements net.Conn. It may wait some seconds for a client that does not read.
func (c *Conn) Close() error {
	if secured := c.secured.Load(); secured != nil {
		return secured.Close()
	}
	return c.Conn.Close()
}

// NetConn returns the underlying connection, for callers that set socket options.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// detect reads the first byte and runs the handshake if it starts a TLS record. The connection's read deadline applies.
func (c *Conn) detect() {
	_, c.err = io.ReadFull(c.Conn, c.begin[:])
	if c.err != nil {
		return
	}
	stream := &prefixedConn{Conn: c.Conn, begin: c.begin[:]}
	if c.begin[0] != recordHandshake {
		c.plain = stream
		return
	}
	secured := tls.Server(stream, c.listener.Certificate.current.Load())
	c.secured.Store(secured)
	err := errors.Join(c.Conn.SetWriteDeadline(time.Now().Add(handshakeWriteMax)),
		secured.HandshakeContext(context.Background()), // ends at the deadlines, or when the connection is closed
		c.Conn.SetWriteDeadline(time.Time{}))
	if err != nil {
		c.err = fmt.Errorf("tls handshake: %w", err)
		c.listener.Failed(c.RemoteAddr(), err)
	}
}

// prefixedConn replays the bytes that were already read before it reads from the connection.
type prefixedConn struct {
	net.Conn
	begin []byte
}

// Read implements net.Conn.
func (r *prefixedConn) Read(p []byte) (int, error) {
	if len(r.begin) > 0 && len(p) > 0 {
		n := copy(p, r.begin)
		r.begin = r.begin[n:]
		return n, nil
	}
	return r.Conn.Read(p)
}
