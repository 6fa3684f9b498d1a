package stream

import (
	"bufio"
	"context"
	"fmt"
	"net"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Serve receives the messages that node from sends over conn. It closes conn and returns why when the connection
// ends or breaks, or nothing came for PeerSilenceMax; nil when ctx ends.
func (t *Transport) Serve(ctx context.Context, from cluster.NodeID, conn net.Conn) error {
	unhook := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer unhook()
	err := t.receive(from, conn)
	_ = conn.Close() // nothing is read from it any more
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("stream from node %s: %w", from, err)
}

func (t *Transport) receive(from cluster.NodeID, conn net.Conn) error {
	r := frame.NewReader(bufio.NewReaderSize(timedConn{conn, PeerSilenceMax}, readBufferBytes), raftLimits)
	results := timedConn{conn, pongMax}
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
			t.config.Observer.FrameReceived(from, messages, frame.HeadBytes+len(payload))
		case frame.Ping:
			pong = append(frame.Begin(pong[:0], frame.Pong), payload...)
			frame.Seal(pong)
			if _, err := results.Write(pong); err != nil {
				return err
			}
		default:
			return fmt.Errorf("kind %d: %w", kind, frame.ErrInvalid)
		}
	}
}
