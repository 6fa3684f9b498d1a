package link

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// A path with a wrong MTU may carry handshakes and pings, and drop every batch. So after the handshake, if both ends
// have announced it there, each sends a frame of padding, and confirms the other's with an empty one.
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
		"check the MTU of both machines and of the network between them", e.From, e.To, paddingBytes>>10, PaddingMax)
}

// Advice implements outbound.AdviceError.
func (e *MTUError) Advice() string { return e.Error() }

// checkPath is the client's side of the exchange. If the padding is lost, it also closes the older links with that
// node. Their pings would keep them open, and the node would seem reachable.
func (c *Conn) checkPath(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	err := c.exchangePadding(PaddingMax)
	if !stop() {
		return context.Cause(ctx)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.ring.disconnect(c.peer.Node.ID())
		return &MTUError{From: c.ring.Self().ID(), To: c.peer.Node.ID()}
	}
	return err
}

// exchangePadding returns nil once padding has arrived at both ends, or if the peer exchanges none.
func (c *Conn) exchangePadding(timeout time.Duration) error {
	if !c.peer.pads {
		return nil
	}
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := c.swapFrames(paddingBytes); err != nil {
		return fmt.Errorf("exchange padding: %w", err)
	}
	if err := c.swapFrames(0); err != nil {
		return fmt.Errorf("confirm padding: %w", err)
	}
	c.padded.Store(true)
	return c.SetDeadline(time.Time{})
}

// swapFrames sends a frame of padding while it receives one, so that it depends on no buffer between the ends.
func (c *Conn) swapFrames(bytes uint32) error {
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

// disconnect closes the links with a node, whichever end has opened them. It spares snapshots, which are costly to
// repeat, and end by themselves without progress. Links that still await their padding get their own verdicts.
func (k *Keyring) disconnect(node cluster.NodeID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for c := range k.mu.links {
		if c.peer.Node.ID() == node && c.peer.Purpose != Snapshot && c.padded.Load() {
			_ = c.raw.Close() // Its user sees that, and closes the link.
		}
	}
}
