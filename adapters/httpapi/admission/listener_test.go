package admission

import (
	"net"
	"testing"
	"time"
)

// pipes is a listener whose clients never send anything.
type pipes struct{ net.Listener }

func (pipes) Accept() (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

// TestMultiplexedConnection checks that the requests of an HTTP/2 connection count as one connection, which is
// protected from eviction until the last of them ends.
func TestMultiplexedConnection(t *testing.T) {
	t.Parallel()
	l := LimitConnections(pipes{}, 1)
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	survives := func() bool {
		other, err := l.Accept()
		if err != nil || other.Close() != nil {
			t.Fatal("cannot open and close another connection")
		}
		return conn.SetDeadline(time.Time{}) == nil
	}
	ctx := ConnContext(t.Context(), conn)
	endFirst, first := MarkServing(ctx)
	endSecond, second := MarkServing(ctx)
	if !first || !second {
		t.Errorf("served: %v and %v, want both", first, second)
	}
	endFirst()
	if !survives() {
		t.Error("a connection with a request in flight was evicted")
	}
	endSecond()
	if survives() {
		t.Error("an idle connection was not evicted")
	}
}
