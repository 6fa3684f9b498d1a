package rpc_test

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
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

func TestLinksAreDownUntilThePathCarriesPadding(t *testing.T) {
	r := newRemote(t)
	var bytesMax atomic.Int64
	dialer := &link.Dialer{
		Keyring: r.caller,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
			return narrowConn{Conn: conn, bytesMax: int(bytesMax.Load())}, err
		},
	}
	dials := make(states.Dials, 1)
	p := rpc.NewPeers(dialer, func(cluster.NodeID) (string, bool) { return r.address, true }, dials)
	defer p.Close()
	bytesMax.Store(9000)
	if first, err := p.Dial(t.Context(), r.id, link.RPC); err == nil { // It does not wait for the check.
		_ = first.Close()
	}
	if got := <-dials; got != "Blocked" {
		t.Fatalf("the observer got %s, want Blocked", got)
	}
	f := func(name string, carries int64, wantMTU, wantLink bool) {
		t.Helper()
		bytesMax.Store(carries)
		conn, err := p.Dial(t.Context(), r.id, link.RPC)
		if err == nil {
			_ = conn.Close()
		}
		for _, err := range []error{err, p.Probe(t.Context(), r.id, r.address)} {
			if _, isMTU := errors.AsType[*link.MTUError](err); isMTU != wantMTU || (err == nil) != wantLink {
				t.Errorf("%s: %v; want an MTUError %v, success %v", name, err, wantMTU, wantLink)
			}
		}
	}
	f("no jumbo frames", 9000, true, false)
	f("no full Ethernet frames", 1200, true, false)
	f("a corrected MTU", 1<<20, false, true)
}

func TestATimeoutOfConnectingIsNotTheCallers(t *testing.T) {
	c := rpc.NewClient(newNode(t, "remote", 1).ID(), func(context.Context, link.Purpose) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: context.DeadlineExceeded}
	})
	defer c.Close()
	if _, err := c.Shards(t.Context()); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("Shards: %v, want an unavailable node", err)
	}
}
