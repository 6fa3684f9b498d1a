package stream

import (
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
)

// framesPerDrainMax bounds the frames that the sender writes before it handles other events.
const framesPerDrainMax = 16

// sender is the writing end of one connection.
type sender struct {
	p       *peer
	conn    timedConn
	begin   time.Time
	frame   []byte
	batch   []queued
	pong    chan struct{} // signaled when the outstanding ping gets its pong
	ended   chan struct{} // closed when reading from the peer has ended
	pongs   sync.WaitGroup
	pongErr error // set before ended is closed
}

func newSender(p *peer, conn net.Conn) *sender {
	s := &sender{
		p: p, conn: timedConn{conn, pongMax}, begin: time.Now(), pong: make(chan struct{}, 1),
		ended: make(chan struct{}),
	}
	s.pongs.Go(s.readPongs)
	return s
}

// run sends queued messages as soon as it is signaled, and a ping every pingInterval, until the connection breaks.
func (s *sender) run() error {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	awaiting := false
	pinged := time.Time{}
	for {
		select {
		case <-s.ended:
			return s.pongErr
		case <-s.p.wake:
			runtime.Gosched() // Go runs a woken goroutine next; yield so that others can add their messages
			if err := s.drain(); err != nil {
				return err
			}
		case <-s.pong:
			awaiting = false
		case <-ticker.C:
			if awaiting {
				if elapsed := time.Since(pinged); elapsed >= pongMax-pingInterval/2 {
					return fmt.Errorf("the node did not respond to a ping for %v", elapsed.Round(time.Millisecond))
				}
				continue
			}
			if err := s.ping(); err != nil {
				return err
			}
			awaiting, pinged = true, time.Now()
		}
	}
}

// drain sends the queue in frames. It stops after framesPerDrainMax, so that pings are not starved.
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
	s.frame = frame.Begin(s.frame[:0], frame.RaftMessages)
	var err error
	for _, q := range s.batch {
		if s.frame, err = appendMessage(s.frame, q.group, q.message); err != nil {
			return err
		}
	}
	if n := len(s.frame) - frame.HeaderBytes; n > batchBytesMax {
		return fmt.Errorf("send frame: %d bytes exceed %d", n, batchBytesMax)
	}
	if err := s.write(); err != nil {
		return err
	}
	s.p.t.config.Observer.FrameSent(s.p.node, len(s.batch), len(s.frame), left)
	return nil
}

func (s *sender) ping() error {
	s.frame = frame.Begin(s.frame[:0], frame.Ping)
	s.frame = binary.LittleEndian.AppendUint64(s.frame, uint64(time.Since(s.begin)))
	return s.write()
}

func (s *sender) write() error {
	frame.Seal(s.frame)
	_, err := s.conn.Write(s.frame)
	return err
}

// readPongs receives the responses to pings. It needs no deadline, because run fails when a pong is late.
func (s *sender) readPongs() {
	defer close(s.ended)
	r := frame.NewReader(s.conn.Conn, raftLimits)
	for {
		kind, payload, err := r.Next()
		if err != nil {
			s.pongErr = fmt.Errorf("stream ended: %w", err)
			return
		}
		if kind != frame.Pong || len(payload) != pingBytes {
			s.pongErr = fmt.Errorf("stream ended: kind %d came back: %w", kind, frame.ErrInvalid)
			return
		}
		sent := time.Duration(binary.LittleEndian.Uint64(payload))
		s.p.t.config.Observer.RoundTrip(s.p.node, time.Since(s.begin)-sent)
		select {
		case s.pong <- struct{}{}:
		default:
			s.pongErr = fmt.Errorf("stream ended: a pong without a ping: %w", frame.ErrInvalid)
			return
		}
	}
}
