package stream

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// peer sends messages to one node. They are queued while a connection is open or being opened. Between attempts they
// are dropped immediately, because raft will send more recent ones later.
type peer struct {
	t          *Transport
	node       cluster.NodeID
	wake       chan struct{} // signaled when the queue may be non-empty
	delayTimer *time.Timer   // wakes the sender for delayed messages
	mu         struct {
		sync.Mutex
		queue   []queued
		bytes   int
		appends map[uint64]int // by Raft group: the queue index of its last MsgApp, if known
		due     time.Time      // when delayTimer fires; zero if it is stopped
		down    bool           // the last attempt failed, so nothing is queued
	}
	logged string // the last logged failure; "" after a success
}

type queued struct {
	group   uint64
	message *raftpb.Message
	size    int
}

func newPeer(t *Transport, node cluster.NodeID) *peer {
	p := &peer{t: t, node: node, wake: make(chan struct{}, 1)}
	p.mu.appends = map[uint64]int{}
	p.delayTimer = time.AfterFunc(time.Hour, p.signal)
	p.delayTimer.Stop()
	return p
}

// waitingBytesMax is the queue size at which messages are sent even if they could wait longer.
const waitingBytesMax = 256 << 10

// enqueue queues a message that may be delayed by up to wait, and reports whether the queue accepted it.
func (p *peer) enqueue(q queued, wait time.Duration) bool {
	limits := &p.t.config.Limits
	p.mu.Lock()
	defer p.mu.Unlock()
	fits := !p.mu.down && len(p.mu.queue) < limits.QueueMessagesMax &&
		(p.mu.bytes+q.size <= limits.QueueBytesMax || len(p.mu.queue) == 0)
	if fits {
		p.addLocked(q)
	}
	if !fits || wait == 0 || p.mu.bytes >= waitingBytesMax {
		p.signal() // if the peer is down, this starts the next connection attempt
	} else if due := time.Now().Add(wait); p.mu.due.IsZero() || due.Before(p.mu.due) {
		p.mu.due = due
		p.delayTimer.Reset(wait)
	}
	return fits
}

// addLocked queues a message. Entries that continue a queued MsgApp are coalesced with it, so that the receiver steps
// and responds only once.
func (p *peer) addLocked(q queued) {
	if q.message.GetType() == raftpb.MsgApp {
		if i, known := p.mu.appends[q.group]; known {
			if last := &p.mu.queue[i]; last.size+q.size <= waitingBytesMax && isContinuation(q.message, last.message) {
				last.message.Entries, last.message.Commit = append(last.message.Entries,
					q.message.GetEntries()...), q.message.Commit
				p.mu.bytes, last.size = p.mu.bytes+q.size, last.size+q.size
				return
			}
		}
		p.mu.appends[q.group] = len(p.mu.queue)
		q.message.Entries = slices.Clip(q.message.GetEntries()) // the spare capacity belongs to raft
	}
	p.mu.queue = append(p.mu.queue, q)
	p.mu.bytes += q.size
}

// isContinuation reports whether the MsgApp m starts where before, from the same leader, ends.
func isContinuation(m, before *raftpb.Message) bool {
	return m.GetTo() == before.GetTo() && m.GetFrom() == before.GetFrom() && m.GetTerm() == before.GetTerm() &&
		m.GetIndex() == before.GetIndex()+uint64(len(before.GetEntries()))
}

// signal wakes the sender to check the queue.
func (p *peer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// take moves messages for one frame from the queue to batch and returns how many are left.
func (p *peer) take(batch []queued) ([]queued, int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, bytes := 0, 0
	for n < len(p.mu.queue) && (n == 0 || bytes+p.mu.queue[n].size <= p.t.config.Limits.FrameBytesTarget) {
		bytes += p.mu.queue[n].size
		n++
	}
	batch = append(batch[:0], p.mu.queue[:n]...)
	left := copy(p.mu.queue, p.mu.queue[n:])
	clear(p.mu.queue[left:])
	p.mu.queue = p.mu.queue[:left]
	p.mu.bytes -= bytes
	p.stopWaitingLocked() // the sender continues until the queue is empty
	return batch, left
}

// stopWaitingLocked resets the coalescing and delay state. Call it after each removal from the queue.
func (p *peer) stopWaitingLocked() {
	clear(p.mu.appends)
	p.mu.due = time.Time{}
	p.delayTimer.Stop()
}

// setDown sets whether messages are dropped from now on; going down also drops the queue.
func (p *peer) setDown(down bool) {
	p.mu.Lock()
	p.mu.down = down
	var lost []queued
	if down {
		lost, p.mu.queue, p.mu.bytes = p.mu.queue, nil, 0
		p.stopWaitingLocked()
	}
	p.mu.Unlock()
	p.drop(lost)
}

func (p *peer) drop(lost []queued) {
	for _, q := range lost {
		p.t.drop(p.node, q.group, q.message)
	}
}

// run keeps a connection to the peer open while there is something to send.
func (p *peer) run(ctx context.Context) {
	defer p.setDown(true)
	failures := 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		began := time.Now()
		err := p.connect(ctx)
		p.setDown(true)
		if ctx.Err() != nil {
			return
		}
		p.t.config.Observer.Disconnected(p.node, err)
		p.logFailure(err)
		if time.Since(began) > streamStable {
			failures = 0
		}
		failures++
		pause := time.NewTimer(reconnectBackoff.Jittered(failures, p.t.config.Entropy.Uint64()))
		select {
		case <-ctx.Done():
			pause.Stop()
			return
		case <-pause.C:
		}
		p.setDown(false) // queue the message that triggers the next attempt
	}
}

// logFailure logs a failure once, however often it repeats.
func (p *peer) logFailure(err error) {
	if text := err.Error(); text != p.logged {
		p.logged = text
		p.t.config.Log.Warn().Err(err).Stringer("peer", p.node).Msg("cannot send Raft messages to a node; trying again")
	}
}

// connect dials and sends until the connection breaks.
func (p *peer) connect(ctx context.Context) error {
	dialing, cancel := context.WithTimeout(ctx, dialMax)
	conn, err := p.t.config.Dial(dialing, p.node)
	cancel()
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	p.signal() // the message that triggered this attempt may be queued
	p.t.config.Observer.Connected(p.node)
	if p.logged != "" {
		p.logged = ""
		p.t.config.Log.Info().Stringer("peer", p.node).Msg("sending Raft messages to the node again")
	}
	return p.stream(ctx, conn)
}

// stream sends frames over conn until it breaks or ctx is done, and then closes it.
func (p *peer) stream(ctx context.Context, conn net.Conn) error {
	s := newSender(p, conn)
	stopClose := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopClose()
	err := s.run()
	_ = conn.Close() // also stops readPongs
	s.pongs.Wait()
	return err
}
