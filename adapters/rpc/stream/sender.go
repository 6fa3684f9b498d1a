package stream

import (
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/beat"
)

// framesPerDrainMax bounds the frames that the sender writes before it handles other events.
const framesPerDrainMax = 16

// sender is the writing end of one connection.
type sender struct {
	p        *peer
	conn     timedConn
	begin    time.Time
	frame    []byte
	batch    []queued
	pingDue  *time.Timer // fires if no messages have taken a ping along
	pinged   time.Time
	awaiting atomic.Bool   // the last ping has no pong yet
	ended    chan struct{} // closed when reading from the peer has ended
	pongs    sync.WaitGroup
	pongErr  error // set before ended is closed
}

func newSender(p *peer, conn net.Conn) *sender {
	s := &sender{
		p: p, conn: timedConn{conn, pongMax}, begin: time.Now(), pinged: time.Now(),
		pingDue: time.NewTimer(pingInterval), ended: make(chan struct{}),
	}
	s.pongs.Go(s.readPongs)
	return s
}

// run sends queued messages as soon as it is signaled, and a ping every pingInterval, until the connection breaks.
func (s *sender) run() error {
	defer s.pingDue.Stop()
	for {
		select {
		case <-s.ended:
			return s.pongErr
		case <-s.p.wake:
			runtime.Gosched() // Go runs a woken goroutine next; yield so that others can add their messages
			if err := s.drain(); err != nil {
				return err
			}
		case <-s.pingDue.C:
			s.pingDue.Reset(pingInterval)
			s.beginWrite()
			if _, err := s.conn.Write(s.frame); err != nil {
				return err
			}
		}
	}
}

// drain sends the queue in frames. It stops after framesPerDrainMax, so that a late pong is noticed.
func (s *sender) drain() error {
	for range framesPerDrainMax {
		var left int
		s.batch, left = s.p.take(s.batch)
		if len(s.batch) == 0 {
			return nil
		}
		err := s.sendBatch(left)
		if err != nil {
			s.p.drop(s.batch)
		}
		clear(s.batch)
		if err != nil {
			return err
		}
	}
	s.p.signal()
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
	if _, err := s.conn.Write(s.frame); err != nil {
		return err
	}
	s.p.t.config.Observer.FrameSent(s.p.node, len(s.batch), len(s.frame)-start, left)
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
	s.pingDue.Reset(pingInterval)
	_ = s.conn.SetReadDeadline(s.pinged.Add(pongMax)) // fails only on a closed connection, as the write then does
	s.frame = binary.LittleEndian.AppendUint64(frame.Begin(s.frame, frame.Ping), uint64(s.pinged.Sub(s.begin)))
	frame.Seal(s.frame)
}

// readPongs receives the responses to pings, each of which sets a deadline.
func (s *sender) readPongs() {
	defer close(s.ended)
	r := frame.NewReader(s.conn.Conn, raftLimits)
	for {
		kind, payload, err := r.Next()
		if err != nil {
			s.pongErr = fmt.Errorf("await the response to a ping: %w", err)
			return
		}
		if kind != frame.Pong || len(payload) != pingBytes {
			s.pongErr = fmt.Errorf("stream ended: kind %d came back: %w", kind, frame.ErrInvalid)
			return
		}
		sent := time.Duration(binary.LittleEndian.Uint64(payload))
		s.p.t.config.Observer.RoundTrip(s.p.node, time.Since(s.begin)-sent)
		_ = s.conn.SetReadDeadline(time.Time{}) // fails only on a closed connection, as the next read then does
		if awaited := s.awaiting.Swap(false); !awaited {
			s.pongErr = fmt.Errorf("stream ended: a pong without a ping: %w", frame.ErrInvalid)
			return
		}
	}
}
