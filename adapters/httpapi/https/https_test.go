package https

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/certs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func expiry() time.Time { return time.Now().Add(time.Hour).Truncate(time.Second) }

func files(server, clientCA *certs.Pair) Files {
	f := Files{Certificate: server.Certificate, Key: server.Key}
	if clientCA != nil {
		f.ClientCA = clientCA.Certificate
	}
	return f
}

// echo starts a server that echoes the first five bytes of each connection, and reports failed handshakes.
func echo(t *testing.T, c *Certificate) (address string, failed chan struct{}) {
	t.Helper()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	failed = make(chan struct{}, 10)
	l := &Listener{Listener: tcp, Certificate: c, Failed: func(_ net.Addr, _ error) { failed <- struct{}{} }}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			text := make([]byte, 5)
			if _, err := io.ReadFull(conn, text); err == nil {
				_, _ = conn.Write(text)
			}
			_ = conn.Close()
		}
	}()
	t.Cleanup(func() {
		_ = tcp.Close()
		<-ended
	})
	return tcp.Addr().String(), failed
}

// say returns what the server echoes, over TLS unless config is nil.
func say(t *testing.T, address string, config *tls.Config) (string, error) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	if config != nil {
		config = config.Clone()
		config.ServerName = "localhost"
		conn = tls.Client(conn, config)
	}
	_, err = conn.Write([]byte("hello"))
	text, readErr := io.ReadAll(conn)
	return string(text), errors.Join(err, readErr, conn.Close())
}

func TestOnePortForBoth(t *testing.T) {
	first, second := certs.New(t, "first", expiry(), nil), certs.New(t, "second", expiry().Add(time.Hour), nil)
	c := &Certificate{}
	if err := c.Replace(files(first, nil)); err != nil {
		t.Fatal(err)
	}
	address, failed := echo(t, c)
	f := func(want bool, config *tls.Config) {
		t.Helper()
		if got, err := say(t, address, config); (err == nil && got == "hello") != want {
			t.Errorf("got %q, %v, want success=%v", got, err, want)
		}
	}
	f(true, nil)
	f(true, certs.Client(t, nil, first))
	f(false, certs.Client(t, nil, second))
	<-failed
	if err := c.Replace(files(second, nil)); err != nil || !c.Expiry().Equal(second.Leaf.NotAfter) {
		t.Fatalf("Replace=%v, expiry %v, want %v", err, c.Expiry(), second.Leaf.NotAfter)
	}
	f(true, certs.Client(t, nil, second))
	f(true, nil)
}

func TestClientCertificates(t *testing.T) {
	server, authority, other := certs.New(t, "server", expiry(), nil), certs.New(t, "authority", expiry(),
		nil), certs.New(t, "other", expiry(), nil)
	c := &Certificate{}
	if err := c.Replace(files(server, authority)); err != nil {
		t.Fatal(err)
	}
	address, failed := echo(t, c)
	f := func(want bool, config *tls.Config) {
		t.Helper()
		if got, err := say(t, address, config); (err == nil && got == "hello") != want {
			t.Errorf("got %q, %v, want success=%v", got, err, want)
		}
		if !want {
			<-failed
		}
	}
	f(true, certs.Client(t, certs.New(t, "agent", expiry(), authority), server))
	f(false, certs.Client(t, certs.New(t, "agent", time.Now().Add(-time.Minute), authority), server))
	f(false, certs.Client(t, certs.New(t, "agent", expiry(), other), server))
	f(false, certs.Client(t, nil, server))
	own, err := Loopback(files(server, nil))
	if err != nil {
		t.Fatal(err)
	}
	f(true, own)
}

func TestReplaceRejects(t *testing.T) {
	a, b := certs.New(t, "a", expiry(), nil), certs.New(t, "b", expiry(), nil)
	c := &Certificate{}
	if err := c.Replace(files(a, nil)); err != nil {
		t.Fatal(err)
	}
	for want, f := range map[string]Files{
		"private key does not match": {Certificate: b.Certificate, Key: a.Key},
		"failed to find":             {Certificate: []byte("x"), Key: b.Key},
		"CA file":                    {Certificate: b.Certificate, Key: b.Key, ClientCA: []byte("x")},
	} {
		if err := c.Replace(f); fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("Replace=%v, want an Invalid error with %q", err, want)
		}
	}
	if !c.current.Load().Certificates[0].Leaf.Equal(a.Leaf) {
		t.Error("wrong files replaced the certificate")
	}
}
