package link_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
)

func TestLinkCarriesBytesAndIdentity(t *testing.T) {
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
	c, err := dial(t, &link.Dialer{Keyring: ring(t, "client", 9, key(1))}, s, "server")
	if err != nil {
		t.Fatal(err)
	}
	served := <-s.conns
	if got := c.Peer(); got.Node != node(t, "server", 7) || got.ClusterID != clusterID || got.Purpose != link.Raft {
		t.Errorf("client's peer=%+v", got)
	}
	if got := served.Peer(); got.Node != node(t, "client", 9) || got.ClusterID != clusterID ||
		got.Purpose != link.Raft {
		t.Errorf("server's peer=%+v", got)
	}
	for _, way := range [][2]net.Conn{{c, served}, {served, c}} {
		if _, err := way[0].Write([]byte("ping")); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 4)
		if _, err := io.ReadFull(way[1], got); err != nil || string(got) != "ping" {
			t.Fatalf("read %q, %v", got, err)
		}
	}
}

func TestRejections(t *testing.T) {
	other := loneRing(t, "client", 9)
	if err := other.Join("another", key(1)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name           string
		server, client *link.Keyring
		expects        string
		want           link.Reason
	}{
		{"other key", ring(t, "server", 7, key(1)), ring(t, "client", 9, key(2)), "server", link.WrongKey},
		{"other cluster", ring(t, "server", 7, key(1)), other, "server", link.WrongCluster},
		{"another node responds", ring(t, "server", 7, key(1)), ring(t, "client", 9,
			key(1)), "expected", link.WrongNode},
		{"server without cluster", loneRing(t, "server", 7), ring(t, "client", 9, key(1)), "server", link.NotAdopted},
		{"client without cluster", ring(t, "server", 7, key(1)), loneRing(t, "client", 9), "server", link.NotAdopted},
		{"server's own id", ring(t, "server", 7, key(1)), ring(t, "server", 9, key(1)), "server", link.NotAMember},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, link.ServerOptions{Keyring: c.server})
			_, err := dial(t, &link.Dialer{Keyring: c.client}, s, c.expects)
			wantReason(t, err, c.want)
			if len(s.conns) != 0 {
				t.Error("the acceptor got a rejected connection")
			}
		})
	}
}

func TestConnectionsOfOneNodeAreBounded(t *testing.T) {
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1))}
	for range link.ConnsPerNodeMax {
		if _, err := dial(t, d, s, "server"); err != nil {
			t.Fatal(err)
		}
	}
	_, err := dial(t, d, s, "server")
	wantReason(t, err, link.Busy)
}

func TestUnservedPurposeIsRejected(t *testing.T) {
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1))}
	formCluster(t, s.ring, d.Keyring)
	_, err := d.Dial(t.Context(), s.address, node(t, "server", 1).ID(), link.Snapshot)
	wantReason(t, err, link.NotServed)
}

func TestForeignServersAreRecognized(t *testing.T) {
	h := httptest.NewServer(http.NotFoundHandler())
	defer h.Close()
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1))}
	_, err := d.Dial(t.Context(), h.Listener.Addr().String(), node(t, "server", 1).ID(), link.Raft)
	wantReason(t, err, link.NotANode)
}

// TestAnotherReleaseIsNamed calls a server that responds like release 301cb36.
func TestAnotherReleaseIsNamed(t *testing.T) {
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Upgrade", "raftmetrics-link/1")
		w.WriteHeader(http.StatusUpgradeRequired)
		_, _ = io.WriteString(w,
			`{"error":{"code":"malformed","message":"this path is for other nodes of the cluster"}}`)
	}))
	defer h.Close()
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1))}
	address := h.Listener.Addr().String()
	_, err := d.Dial(t.Context(), address, node(t, "server", 1).ID(), link.Raft)
	wantReason(t, err, link.WrongVersion)
	want := address + " runs another release, which speaks raftmetrics-link/1: stop all nodes"
	if !strings.Contains(err.Error(), want) {
		t.Errorf("err=%v, want that %s", err, want)
	}
}

func TestPlainRequestIsRejected(t *testing.T) {
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
	resp, err := http.Get("http://" + s.address + link.Path)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if resp.StatusCode != http.StatusUpgradeRequired {
		t.Errorf("status=%d, want 426", resp.StatusCode)
	}
}

// recorder records the bytes of a connection.
type recorder struct {
	net.Conn
	mu        sync.Mutex
	sent, got bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n, err := r.Conn.Write(b)
	r.sent.Write(b[:n])
	return n, err
}

func (r *recorder) Read(b []byte) (int, error) {
	n, err := r.Conn.Read(b)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.got.Write(b[:n])
	return n, err
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

func recording(rec **recorder, connect dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := connect(ctx, network, address)
		*rec = &recorder{Conn: c}
		return *rec, err
	}
}

func TestReplayedHandshakeIsRejected(t *testing.T) {
	s := serve(t, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
	var rec *recorder
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1)), DialContext: recording(&rec, (&net.Dialer{}).DialContext)}
	c, err := dial(t, d, s, "server")
	if err != nil {
		t.Fatal(err)
	}
	_ = (<-s.conns).Close()
	_ = c.Close()
	for _, secret := range [][]byte{key(1), []byte(base64.StdEncoding.EncodeToString(key(1)))} {
		if bytes.Contains(rec.sent.Bytes(), secret) || bytes.Contains(rec.got.Bytes(), secret) {
			t.Error("the cluster's key crossed the wire")
		}
	}

	raw, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = raw.Close() }()
	request, rest, ok := bytes.Cut(rec.sent.Bytes(), []byte("\r\n\r\n"))
	if !ok {
		t.Fatalf("recorded %q", rec.sent.Bytes())
	}
	mustWrite(t, raw, append(bytes.Clone(request), "\r\n\r\n"...))
	awaitEnd(t, raw, "\r\n\r\n")
	mustWrite(t, raw, rest)
	_, _ = io.ReadAll(raw) // the server ends the connection
	if len(s.conns) != 0 {
		t.Error("the acceptor got a replayed connection")
	}
}

func mustWrite(t *testing.T, w io.Writer, b []byte) {
	t.Helper()
	if _, err := w.Write(b); err != nil {
		t.Fatal(err)
	}
}

func awaitEnd(t *testing.T, r io.Reader, end string) {
	t.Helper()
	var got []byte
	for b := make([]byte, 1); !bytes.HasSuffix(got, []byte(end)); got = append(got, b...) {
		if _, err := io.ReadFull(r, b); err != nil {
			t.Fatalf("after %q: %v", got, err)
		}
	}
}

// pipeListener serves in-memory connections, whose deadlines follow the fake clock of synctest.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.IPAddr{} }

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	return l.dialFrom("192.0.2.1:1"), nil
}

func (l *pipeListener) dialFrom(address string) net.Conn {
	near, far := net.Pipe()
	l.conns <- remoteConn{Conn: far, address: net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))}
	return dialedConn{near}
}

// dialedConn accepts a deadline after its peer has closed, like TCP and unlike a pipe.
type dialedConn struct{ net.Conn }

func (c dialedConn) SetDeadline(at time.Time) error {
	_ = c.Conn.SetDeadline(at)
	return nil
}

// remoteConn is a connection from another machine.
type remoteConn struct {
	net.Conn
	address net.Addr
}

func (d remoteConn) RemoteAddr() net.Addr { return d.address }

// stallFrom starts a handshake and sends nothing more.
func (l *pipeListener) stallFrom(t *testing.T, address string) net.Conn {
	t.Helper()
	conn := l.dialFrom(address)
	mustWrite(t, conn,
		[]byte("GET "+link.Path+" HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: "+link.Protocol+"\r\n\r\n"))
	awaitEnd(t, conn, "\r\n\r\n")
	synctest.Wait()
	return conn
}

func TestStalledHandshakesDoNotLockOutNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPipeListener()
		s := serveOn(t, l, link.ServerOptions{Keyring: ring(t, "server", 7, key(1))})
		begin := time.Now()
		// One machine has the oldest handshake, another has the most, from several addresses of its network.
		silent := []net.Conn{l.stallFrom(t, "192.0.2.2:1")}
		for i := 1; i < link.HandshakesMax; i++ {
			silent = append(silent, l.stallFrom(t, fmt.Sprintf("[2001:db8::%d]:1", i)))
		}
		d := &link.Dialer{Keyring: ring(t, "client", 1, key(1)), DialContext: l.dial}
		if _, err := dial(t, d, s, "server"); err != nil {
			t.Fatalf("a node next to silent handshakes: %v", err)
		}
		if waited := time.Since(begin); waited > 0 {
			t.Errorf("the node waited %v", waited)
		}
		ends := func(which string, c net.Conn, after time.Duration) {
			t.Helper()
			_, _ = io.ReadAll(c)
			_ = c.Close()
			if took := time.Since(begin); took != after {
				t.Errorf("%s ended after %v, want %v", which, took, after)
			}
		}
		ends("the oldest handshake of the machine with most", silent[1], 0)
		for _, c := range append(silent[2:], silent[0]) {
			ends("a silent handshake", c, link.HandshakeMax)
		}
	})
}

func TestUnresponsiveServerTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var far net.Conn
		d := &link.Dialer{
			Keyring: ring(t, "client", 1, key(1)),
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				var near net.Conn
				near, far = net.Pipe()
				go func() { _, _ = io.Copy(io.Discard, far) }()
				return near, nil
			},
		}
		begin := time.Now()
		_, err := d.Dial(t.Context(), "server:1", node(t, "server", 1).ID(), link.Raft)
		if err == nil || time.Since(begin) > link.DialMax+link.HandshakeMax {
			t.Errorf("after %v: err=%v", time.Since(begin), err)
		}
		_ = far.Close()
	})
}

func TestListenerAcceptsLinks(t *testing.T) {
	l := link.NewListener()
	s := serve(t, link.ServerOptions{
		Keyring:   ring(t, "server", 7, key(1)),
		Acceptors: map[link.Purpose]func(context.Context, *link.Conn){link.RPC: l.Serve},
	})
	d := &link.Dialer{Keyring: ring(t, "client", 1, key(1))}
	formCluster(t, s.ring, d.Keyring)
	c, err := d.Dial(t.Context(), s.address, node(t, "server", 1).ID(), link.RPC)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	served, ok := accepted.(*link.Conn)
	if !ok || served.Peer().Node.ID().String() != "client" {
		t.Fatalf("accepted %+v", accepted)
	}
	_ = served.Close()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read after the server closed=%v, want EOF", err)
	}
	_ = l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("accept after close=%v", err)
	}
	late, err := d.Dial(t.Context(), s.address, node(t, "server", 1).ID(), link.RPC)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = late.Close() }()
	if _, err := late.Read(make([]byte, 1)); err == nil {
		t.Error("a connection to a closed listener stays open")
	}
}
