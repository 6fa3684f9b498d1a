package rpc_test

import (
	"context"
	"net"
	"os"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// narrowConn times out at once on a write of more than bytesMax, and closes.
type narrowConn struct {
	net.Conn

	bytesMax int
}

func (c narrowConn) Write(b []byte) (int, error) {
	if len(b) > c.bytesMax {
		_ = c.Close()
		return 0, &net.OpError{Op: "write", Err: os.ErrDeadlineExceeded}
	}
	return c.Conn.Write(b)
}

func TestOnlyFailuresOfTheNetworkBlockANode(t *testing.T) {
	r := newRemote(t)
	var bytesMax int
	dialer := &link.Dialer{
		Keyring: r.caller,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
			return narrowConn{Conn: conn, bytesMax: bytesMax}, err
		},
	}
	dials := make(states.Dials, 1)
	p := rpc.NewPeers(dialer, func(cluster.NodeID) (string, bool) { return r.address, true }, dials,
		cluster.Claims.Level())
	f := func(name string, carries int, want string) {
		t.Helper()
		bytesMax = carries
		if conn, err := p.Dial(t.Context(), r.id, link.RPC); err == nil {
			_ = conn.Close()
		}
		if got := <-dials; got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		if err := p.Probe(t.Context(), r.id, r.address); (err == nil) != (want == "Linked") {
			t.Errorf("%s: the probe returns %v", name, err)
		}
	}
	f("a late handshake", 0, "Suspect")
	f("a wrong MTU", 9000, "Blocked")
	f("a corrected MTU", 1<<20, "Linked")
	r.stop()
	f("no connection", 1<<20, "Blocked")
}
