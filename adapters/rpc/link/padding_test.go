package link_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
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
			if n > 9000 {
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

func TestOnlyLostPaddingCutsLinks(t *testing.T) {
	const slow = 3500 * time.Millisecond
	for name, c := range map[string]struct {
		path     path
		patience time.Duration // of the caller
		opens    bool
		cuts     bool
	}{
		"fast":                {patience: time.Minute, opens: true},
		"slow":                {path: path{slow, slow}, patience: time.Minute, opens: true},
		"the caller gives up": {path: path{slow, slow}, patience: time.Second},
		"lost on the way out": {path: path{sent: lost}, patience: time.Minute, cuts: true},
		"lost on the way in":  {path: path{received: lost}, patience: time.Minute, cuts: true},
		"lost both ways":      {path: path{lost, lost}, patience: time.Minute, cuts: true},
	} {
		t.Run(name, func(t *testing.T) {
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
				older := open(server, toServer, link.RPC)
				snapshot := open(server, toServer, link.Snapshot)
				unrelated := open(third, toThird, link.RPC)

				ctx, cancel := context.WithTimeout(t.Context(), c.patience)
				defer cancel()
				d := &link.Dialer{Keyring: client, DialContext: c.path.to(t, toServer)}
				if err := d.Greet(ctx, server.address, server.ring.Self().ID()); err != nil {
					t.Errorf("a client without padding: %v", err)
				}
				_, err := d.Dial(ctx, server.address, server.ring.Self().ID(), link.RPC)
				if _, blamesMTU := errors.AsType[*link.MTUError](err); (err == nil) != c.opens || blamesMTU != c.cuts {
					t.Errorf("Dial: %v; want success %v, an MTUError %v", err, c.opens, c.cuts)
				}
				if got := isOpen(older); got == c.cuts {
					t.Errorf("the older link: open=%v, want %v", got, !c.cuts)
				}
				if !isOpen(snapshot) || !isOpen(unrelated) {
					t.Error("the snapshot, or the link to another node, was closed")
				}
			})
		})
	}
}

// TestEachAttemptNamesTheMTU has the first of two attempts fail while the second waits.
func TestEachAttemptNamesTheMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, l := serveSink(t, "server")
		d := &link.Dialer{Keyring: ring(t, "client", 1, key(1)), DialContext: path{sent: lost}.to(t, l)}
		formCluster(t, d.Keyring, server.ring)
		var attempts sync.WaitGroup
		for range 2 {
			attempts.Go(func() {
				_, err := d.Dial(t.Context(), server.address, server.ring.Self().ID(), link.RPC)
				if _, ok := errors.AsType[*link.MTUError](err); !ok {
					t.Errorf("Dial: %v, want an MTUError", err)
				}
			})
			time.Sleep(time.Second) // virtual
		}
		attempts.Wait()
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
