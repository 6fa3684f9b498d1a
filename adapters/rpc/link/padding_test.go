package link_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
)

// path says by how much large packets are delayed in each direction.
type path struct{ sent, received time.Duration }

const lost = time.Hour

// to returns a function that connects to l over the path.
func (p path) to(t *testing.T, l *pipeListener) dialFunc {
	t.Helper()
	carry := func(from, to net.Conn, delay time.Duration) {
		defer func() { _ = to.Close() }()
		packet := make([]byte, 64<<10)
		for {
			n, err := from.Read(packet)
			if err != nil {
				return
			}
			if n > 1200 {
				select {
				case <-time.After(delay):
				case <-t.Context().Done():
					return
				}
			}
			_, _ = to.Write(packet[:n]) // The other direction notices a closed end.
		}
	}
	return func(context.Context, string, string) (net.Conn, error) {
		client, near := net.Pipe()
		far := l.dialFrom("192.0.2.1:1")
		go carry(near, far, p.sent)
		go carry(far, near, p.received)
		return dialedConn{client}, nil
	}
}

func isOpen(c *link.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(time.Second)) // fails if it is closed, as the read does
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

func TestCheckPath(t *testing.T) {
	const slow = 3500 * time.Millisecond
	for name, c := range map[string]struct {
		path      path
		patience  time.Duration // of the caller
		passes    bool
		blamesMTU bool
	}{
		"fast":                {patience: time.Minute, passes: true},
		"slow":                {path: path{slow, slow}, patience: time.Minute, passes: true},
		"the caller gives up": {path: path{slow, slow}, patience: time.Second},
		"lost on the way out": {path: path{sent: lost}, patience: time.Minute, blamesMTU: true},
		"lost on the way in":  {path: path{received: lost}, patience: time.Minute, blamesMTU: true},
		"lost both ways":      {path: path{lost, lost}, patience: time.Minute, blamesMTU: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, l := serveSink(t, "server")
				d := &link.Dialer{Keyring: ring(t, "client", 1, key(1)), DialContext: c.path.to(t, l)}
				formCluster(t, d.Keyring, server.ring)
				id := server.ring.Self().ID()
				// An earlier check fails meanwhile, which must not change the result of this one.
				defer time.AfterFunc(time.Second/2, func() { d.Keyring.Disconnect(id) }).Stop()
				ctx, cancel := context.WithTimeout(t.Context(), c.patience)
				defer cancel()
				err := d.CheckPath(ctx, server.address, id)
				if _, isMTU := errors.AsType[*link.MTUError](err); (err == nil) != c.passes || isMTU != c.blamesMTU {
					t.Errorf("CheckPath: %v; want success %v, an MTUError %v", err, c.passes, c.blamesMTU)
				}
			})
		})
	}
}

func TestDisconnectSparesSnapshotsAndOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := ring(t, "client", 1, key(1))
		server, toServer := serveSink(t, "server")
		third, toThird := serveSink(t, "third")
		formCluster(t, client, server.ring, third.ring)
		open := func(s *testServer, l *pipeListener, purpose link.Purpose) *link.Conn {
			d := &link.Dialer{Keyring: client, DialContext: l.dial}
			conn, err := d.Dial(t.Context(), s.address, s.ring.Self().ID(), purpose)
			if err != nil {
				t.Fatal(err)
			}
			return conn
		}
		calls := open(server, toServer, link.RPC)
		snapshot := open(server, toServer, link.Snapshot)
		unrelated := open(third, toThird, link.RPC)
		client.Disconnect(server.ring.Self().ID())
		if isOpen(calls) {
			t.Error("the link for calls is open")
		}
		if !isOpen(snapshot) || !isOpen(unrelated) {
			t.Error("the snapshot, or the link to another node, was closed")
		}
	})
}

// serveSink starts a server in memory that discards what it receives.
func serveSink(t *testing.T, name string) (*testServer, *pipeListener) {
	t.Helper()
	discard := func(_ context.Context, c *link.Conn) { _, _ = io.Copy(io.Discard, c) }
	l := newPipeListener()
	return serveOn(t, l, link.ServerOptions{
		Keyring:   ring(t, name, 1, key(1)),
		Acceptors: map[link.Purpose]func(context.Context, *link.Conn){link.RPC: discard, link.Snapshot: discard},
	}), l
}
