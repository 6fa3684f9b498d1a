package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Dialer opens links to other nodes. It is safe for concurrent use.
type Dialer struct {
	Keyring *Keyring
	// DialContext, if not nil, replaces name resolution and connecting. Tests use it to inject faults.
	DialContext func(ctx context.Context, network, address string) (net.Conn, error)
}

// Dial opens a link to the node at address (host:port), which must authenticate as node; the zero NodeID accepts any
// member of the cluster. The name is resolved on every call. Dial returns within DialMax plus HandshakeMax, and the
// connection has no deadlines. The error is a *RejectionError if either end rejects the link, and any other error if
// the node is unreachable.
func (d *Dialer) Dial(ctx context.Context, address string, node cluster.NodeID, purpose Purpose) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, DialMax+HandshakeMax)
	defer cancel()
	conn, err := d.run(ctx, address, d.Keyring.channelConfig(), func(x *exchange) (Peer, error) {
		peer, err := x.connect(d.Keyring, node, purpose)
		if err != nil {
			return peer, err
		}
		return peer, d.Keyring.admitCallee(peer, address)
	})
	if err != nil {
		return nil, fmt.Errorf("link to %s: %w", address, err)
	}
	return conn, nil
}

// run connects, upgrades and encrypts the connection, and runs handshake on it. ctx must have a deadline.
func (d *Dialer) run(
	ctx context.Context, address string, channel *tls.Config, handshake func(*exchange) (Peer, error),
) (*Conn, error) {
	raw, err := d.open(ctx, address)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = raw.SetDeadline(deadline) // fails only on a closed connection; the next call reports that
	// Canceling ctx must also abort a handshake.
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	var x *exchange
	var peer Peer
	if err = upgrade(raw, address); err == nil {
		x, err = secure(ctx, tls.Client(raw, channel))
	}
	if err == nil {
		peer, err = handshake(x)
	}
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		_ = raw.Close() // the handshake failed
		return nil, err
	}
	return newConn(x.Conn, raw, d.Keyring, peer), nil
}

func (d *Dialer) open(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, DialMax)
	defer cancel()
	dial := d.DialContext
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	raw, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	configureSocket(raw)
	return raw, nil
}

// upgrade sends the HTTP upgrade request that turns the connection into a link.
func upgrade(raw net.Conn, address string) error {
	request := http.Request{
		Method: http.MethodGet, URL: &url.URL{Path: Path}, Host: address,
		Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {Protocol}},
	}
	if err := request.Write(raw); err != nil {
		return fmt.Errorf("request the link upgrade: %w", err)
	}
	reader := bufio.NewReader(io.LimitReader(raw, messageBytesMax))
	resp, err := http.ReadResponse(reader, &request)
	if err != nil {
		return fmt.Errorf("request the link upgrade: %w", err)
	}
	defer func() { _ = resp.Body.Close() }() // holds no resources
	if resp.StatusCode != http.StatusSwitchingProtocols {
		return rejectionOfResponse(resp, address)
	}
	// The server sends nothing more until the client starts TLS, so nothing may be buffered after the response.
	if reader.Buffered() > 0 || resp.Header.Get("Upgrade") != Protocol {
		return Reject(Malformed, "the address does not speak %s", Protocol)
	}
	return nil
}
