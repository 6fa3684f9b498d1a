package admission

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// endless is a listener whose clients never end their request line.
type endless struct {
	net.Listener
	closed int
}

type endlessConn struct {
	net.Conn
	of *endless
}

func (e *endless) Accept() (net.Conn, error)   { return endlessConn{of: e}, nil }
func (endlessConn) Read(p []byte) (int, error) { return len(p), nil }
func (c endlessConn) Close() error             { c.of.closed++; return nil }

func TestHeadersShareABudget(t *testing.T) {
	const clients, size = 100, 1 << 20
	f := func(name string, after func(*Listener, net.Conn), wantClosed int) {
		t.Helper()
		source, buffer := &endless{}, make([]byte, size)
		l := LimitConnections(source, clients)
		for range clients {
			c, _ := l.Accept()
			_, _ = c.Read(buffer)
			after(l, c)
		}
		if source.closed != wantClosed {
			t.Errorf("%s: %d connections closed, want %d", name, source.closed, wantClosed)
		}
	}
	f("unfinished", func(*Listener, net.Conn) {}, clients-headerMemoryMax/(size*byteCost))
	f("answered", func(l *Listener, c net.Conn) { l.ConnState(c, http.StateIdle) }, 0)
	f("authenticated", func(_ *Listener, c net.Conn) { MarkServing(ConnContext(t.Context(), c)) }, 0)
}

func TestOnlyHeaderFramesAreCharged(t *testing.T) {
	frame := func(kind, length byte) string {
		return string([]byte{0, 0, length, kind, 0, 0, 0, 0, 1}) + strings.Repeat("\x01", int(length))
	}
	sent := preface + frame(4, 0) + frame(frameHeaders, 20) + frame(frameContinuation, 5) + frame(0, 99)
	for size := 1; size <= len(sent); size++ {
		var m headerMeter
		cost := int64(0)
		for part := range slices.Chunk([]byte(sent), size) {
			cost += m.cost(part, true)
		}
		if cost != 25*packedCost {
			t.Fatalf("in reads of %d bytes: cost %d, want %d", size, cost, 25*packedCost)
		}
	}
}
