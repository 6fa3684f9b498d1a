package stream

import (
	"fmt"
	"net"
	"time"
)

const (
	// pieceBytes is how much the peer must accept within one write deadline.
	pieceBytes = 128 << 10
	// readBufferBytes is the most that one read from a connection returns.
	readBufferBytes = 64 << 10
	// retainedBytesMax bounds a buffer that is retained between frames.
	retainedBytesMax = 4 << 20
)

// timedConn renews the deadline for each read and for each piece of a write, so a large frame may take long on a slow
// network while a stopped peer is still detected.
type timedConn struct {
	net.Conn
	silenceMax time.Duration
}

// Read implements io.Reader.
func (c timedConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.silenceMax)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write implements io.Writer.
func (c timedConn) Write(b []byte) (int, error) {
	sent := 0
	for sent < len(b) {
		if err := c.SetWriteDeadline(time.Now().Add(c.silenceMax)); err != nil {
			return sent, fmt.Errorf("send: %w", err)
		}
		n, err := c.Conn.Write(b[sent:min(len(b), sent+pieceBytes)])
		sent += n
		if err != nil {
			return sent, fmt.Errorf("send: %w", err)
		}
	}
	return sent, nil
}
