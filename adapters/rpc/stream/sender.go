package stream

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/beat"
)

const (
	// framesPerDrainMax bounds the frames that the sender writes before it handles other events.
	framesPerDrainMax = 16
	// A ping travels behind the messages before it, of which the network may hold bufferedBytesMax. Its pong gets
	// another pongMax for each pongBytes of them.
	pongBytes        = 256 << 10
	bufferedBytesMax = 4 << 20
)

// stallPoll is how often a paused sender checks whether it may continue.
const stallPoll = 20 * time.Millisecond

// stallReporter is a connection that knows when none of its packets arrive, as a link.Conn does on Linux.
type stallReporter interface{ IsStalled() bool }

// sender is the writing end of one connection.
type sender struct {
	lane     *lane
	conn     timedConn
	begin    time.Time
	frame    []byte
	batch    []queued
	due      *time.Timer // fires if no messages have taken a ping along
	pinged   time.Time
	unpinged int         // bytes of messages since the last ping
	awaiting atomic.Bool // the last ping has no pong yet
	// sibling, if not nil, is another connection during whose stalls this one sends no messages.
	sibling stallReporter
}

func newSender(l *lane, conn net.Conn) *sender {
	return &sender{
		lane: l, conn: timedConn{conn, pongMax}, begin: time.Now(), pinged: time.Now(),
		due: time.NewTimer(pingInterval),
	}
}

// run sends queued messages as soon as it is signaled, until the connection breaks or ctx is done.
func (s *sender) run(ctx context.Context) (err error) {
	defer s.due.Stop()
	for err == nil {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-s.lane.wake:
			runtime.Gosched() // Go runs a woken goroutine next; yield so that others can add their messages
			err = s.drain()
		case <-s.due.C:
			err = s.keepAlive()
		}
	}
	return err
}

// keepAlive sends a ping behind the last messages. An idle connection gets an empty frame, which needs no response.
func (s *sender) keepAlive() error {
	if s.unpinged > 0 {
		s.due.Reset(pingInterval)
		s.beginWrite()
	} else {
		s.due.Reset(beat.Until(time.Now(), keepAliveInterval))
		s.frame = frame.Begin(s.frame[:0], frame.RaftMessages)
		frame.Seal(s.frame)
	}
	_, err := s.conn.Write(s.frame)
	return err
}

// drain sends the queue in frames. It stops after framesPerDrainMax, so that a late pong is noticed.
func (s *sender) drain() error {
	if s.sibling != nil && s.sibling.IsStalled() {
		s.lane.delayTimer.Reset(stallPoll)
		return nil
	}
	for range framesPerDrainMax {
		var left int
		s.batch, left = s.lane.take(s.batch)
		if len(s.batch) == 0 {
			return nil
		}
		err := s.sendBatch(left)
		if err != nil {
			s.lane.drop(s.batch)
		}
		clear(s.batch)
		if err != nil {
			return err
		}
	}
	s.lane.signal()
	return nil
}

func (s *sender) sendBatch(left int) error {
	if cap(s.frame) > retainedBytesMax {
		s.frame = nil
	}
	s.beginWrite()
	start := len(s.frame)
	s.frame = frame.Begin(s.frame, frame.RaftMessages)
	var err error
	for _, q := range s.batch {
		if s.frame, err = appendMessage(s.frame, q.group, q.message); err != nil {
			return err
		}
	}
	if n := len(s.frame) - start - frame.HeaderBytes; n > batchBytesMax {
		return fmt.Errorf("send frame: %d bytes exceed %d", n, batchBytesMax)
	}
	frame.Seal(s.frame[start:])
	s.unpinged += len(s.frame)
	if _, err := s.conn.Write(s.frame); err != nil {
		return err
	}
	s.lane.t.config.Observer.FrameSent(s.lane.node, len(s.batch), len(s.frame)-start, left)
	return nil
}

// beginWrite empties the buffer, and puts a ping into it if one is due soon.
func (s *sender) beginWrite() {
	s.frame = s.frame[:0]
	if time.Since(s.pinged) < pingInterval-beat.Interval || s.awaiting.Load() {
		return
	}
	s.awaiting.Store(true)
	s.pinged = time.Now()
	s.due.Reset(pingInterval)
	wait := pongMax * time.Duration(1+min(s.unpinged, bufferedBytesMax)/pongBytes)
	s.unpinged = 0
	_ = s.conn.SetReadDeadline(s.pinged.Add(wait)) // fails only on a closed connection, as the write then does
	s.frame = binary.LittleEndian.AppendUint64(frame.Begin(s.frame, frame.Ping), uint64(s.pinged.Sub(s.begin)))
	frame.Seal(s.frame)
}

// readPongs receives the responses to pings, each of which sets a deadline.
func (s *sender) readPongs() error {
	r := frame.NewReader(s.conn.Conn, raftLimits)
	for {
		kind, payload, err := r.Next()
		if err != nil {
			return fmt.Errorf("await the response to a ping: %w", err)
		}
		if kind != frame.Pong || len(payload) != pingBytes {
			return fmt.Errorf("stream ended: kind %d came back: %w", kind, frame.ErrInvalid)
		}
		sent := time.Duration(binary.LittleEndian.Uint64(payload))
		s.lane.t.config.Observer.RoundTrip(s.lane.node, time.Since(s.begin)-sent)
		_ = s.conn.SetReadDeadline(time.Time{}) // fails only on a closed connection, as the next read then does
		if awaited := s.awaiting.Swap(false); !awaited {
			return fmt.Errorf("stream ended: a pong without a ping: %w", frame.ErrInvalid)
		}
	}
}
