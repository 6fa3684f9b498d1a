package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// A path with a wrong MTU may carry handshakes and pings, and drop every batch. A link checks for that if both ends
// announce it in the handshake. Each then sends a frame of padding, confirms the other's with an empty one, and closes.
const (
	// paddingBytes exceeds a jumbo frame, and fits into TCP's initial window, so that it costs one round trip.
	paddingBytes = 12 << 10
	// PaddingMax bounds the exchange. With tcp_mtu_probing, Linux falls back to smaller packets after just over 3 s.
	PaddingMax = 4 * time.Second
)

// MTUError is the error for a link that has carried its handshake, but not the padding.
type MTUError struct {
	From, To cluster.NodeID
}

// Error implements error.
func (e *MTUError) Error() string {
	return fmt.Sprintf("the link between %s and %s carries small packets, but not %d KiB within %v; "+
		"check the MTU of both machines and of the network between them, and whether it is overloaded",
		e.From, e.To, paddingBytes>>10, PaddingMax)
}

// Advice implements outbound.AdviceError.
func (e *MTUError) Advice() string { return e.Error() }

// CheckPath tests the network between this node and another, on a link of its own. It returns an *MTUError if large
// packets are lost, and otherwise what Dial would.
func (d *Dialer) CheckPath(ctx context.Context, address string, node cluster.NodeID) error {
	// The default, post-quantum key exchange needs more than an Ethernet frame, so it would be lost before the node has
	// proved that it runs. This link carries no data.
	channel := d.Keyring.channelConfig().Clone()
	channel.CurvePreferences = []tls.CurveID{tls.CurveP256}
	opening, cancel := context.WithTimeout(ctx, DialMax+HandshakeMax)
	defer cancel()
	conn, err := d.run(opening, address, channel, func(x *exchange) (Peer, error) {
		x.pads = true
		peer, err := x.connect(d.Keyring, node, RPC)
		if err != nil {
			return peer, err
		}
		return peer, d.Keyring.admitCallee(peer, address)
	})
	if err != nil {
		return fmt.Errorf("link to %s: %w", address, err)
	}
	defer func() { _ = conn.Close() }() // nothing more is sent
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	err = exchangePadding(conn, PaddingMax)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &MTUError{From: d.Keyring.Self().ID(), To: conn.peer.Node.ID()}
	}
	return err
}

// exchangePadding returns nil once padding has arrived at both ends.
func exchangePadding(c net.Conn, timeout time.Duration) error {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := swapFrames(c, paddingBytes); err != nil {
		return fmt.Errorf("exchange padding: %w", err)
	}
	if err := swapFrames(c, 0); err != nil {
		return fmt.Errorf("confirm padding: %w", err)
	}
	return nil
}

// swapFrames sends a frame of padding while it receives one, so that it depends on no buffer between the ends.
func swapFrames(c net.Conn, bytes uint32) error {
	padding := append(frame.Begin(nil, frame.Padding), make([]byte, bytes)...)
	frame.Seal(padding)
	written := make(chan error, 1)
	go func() {
		_, err := c.Write(padding)
		written <- err
	}()
	_, _, err := frame.NewReader(c, frame.Limits{frame.Padding: bytes}).Next()
	return errors.Join(err, <-written)
}

// Disconnect closes the links with a node, whichever end has opened them. It spares snapshots, which are costly to
// repeat, and end by themselves without progress. Checks of the path also continue.
func (k *Keyring) Disconnect(node cluster.NodeID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for c := range k.mu.links {
		if c.peer.Node.ID() == node && c.peer.Purpose != Snapshot && !c.peer.pads {
			_ = c.raw.Close() // Its user sees that, and closes the link.
		}
	}
}
