package stream

import (
	"bufio"
	"context"
	"fmt"
	"net"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Serve receives the messages that the node from sends over conn, and closes conn. It returns an error when the
// connection ends or breaks, or when nothing arrives for SenderSilenceMax. It returns nil when ctx is done.
func (t *Transport) Serve(ctx context.Context, from cluster.NodeID, conn net.Conn) error {
	stopClose := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopClose()
	err := t.receive(from, conn)
	_ = conn.Close() // no longer read
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("stream from node %s: %w", from, err)
}

func (t *Transport) receive(from cluster.NodeID, conn net.Conn) error {
	r := frame.NewReader(bufio.NewReaderSize(timedConn{conn, SenderSilenceMax}, readBufferBytes), raftLimits)
	writer := timedConn{conn, pongMax}
	var pong []byte
	for {
		kind, payload, err := r.Next()
		if err != nil {
			return err
		}
		switch kind {
		case frame.RaftMessages:
			var messages int
			t.config.Together(func() { messages, err = decodeBatch(payload, t.config.Receive) })
			if err != nil {
				return err
			}
			t.config.Observer.FrameReceived(from, messages, frame.HeaderBytes+len(payload))
		case frame.Ping:
			pong = append(frame.Begin(pong[:0], frame.Pong), payload...)
			frame.Seal(pong)
			if _, err := writer.Write(pong); err != nil {
				return err
			}
		default:
			return fmt.Errorf("kind %d: %w", kind, frame.ErrInvalid)
		}
	}
}
