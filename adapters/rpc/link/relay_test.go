package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// TestRelayedHandshakeIsRejected has a man in the middle terminate TLS on both sides and relay the messages.
func TestRelayedHandshakeIsRejected(t *testing.T) {
	s := NewServer(ServerOptions{
		Keyring: fuzzRing(t, "server"), Log: zerolog.New(zerolog.NewTestWriter(t)),
		Acceptors: map[Purpose]func(context.Context, *Conn){Raft: func(context.Context, *Conn) {
			t.Error("the server accepted the relayed link")
		}},
	})
	h := httptest.NewServer(s)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- relayOnce(l, h.Listener.Addr().String(), fuzzRing(t, "relay").channelConfig()) }()
	_, err = (&Dialer{Keyring: fuzzRing(t, "client")}).Dial(t.Context(), l.Addr().String(), cluster.NodeID{}, Raft)
	if ReasonOf(err) != WrongKey {
		t.Errorf("relayed: %v, want %s", err, WrongKey)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	_ = l.Close()
	h.Close()
	_ = s.Close()
}

func relayOnce(l net.Listener, target string, channel *tls.Config) error {
	near, err := l.Accept()
	if err != nil {
		return err
	}
	defer func() { _ = near.Close() }()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return err
	}
	defer func() { _ = far.Close() }()
	if _, err := http.ReadRequest(bufio.NewReader(near)); err != nil {
		return err
	}
	if err := upgrade(far, target); err != nil {
		return err
	}
	if _, err := io.WriteString(near,
		"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+Protocol+"\r\n\r\n"); err != nil {
		return err
	}
	nearTLS, farTLS := tls.Server(near, channel), tls.Client(far, channel)
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, _ = io.Copy(farTLS, nearTLS)
	}()
	_, _ = io.Copy(nearTLS, farTLS)
	_ = near.Close()
	<-copied
	return nil
}
