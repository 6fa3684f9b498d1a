package stream

import (
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// lane is the queue of one connection to a peer. Messages are queued while the connection is open or being opened.
// Between attempts they are dropped immediately, because raft will send more recent ones later.
type lane struct {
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
}

type queued struct {
	group   uint64
	message *raftpb.Message
	size    int
}

func newLane(t *Transport, node cluster.NodeID) *lane {
	l := &lane{t: t, node: node, wake: make(chan struct{}, 1)}
	l.mu.appends = map[uint64]int{}
	l.delayTimer = time.AfterFunc(time.Hour, l.signal)
	l.delayTimer.Stop()
	return l
}

// waitingBytesMax is the queue size at which messages are sent even if they could wait longer.
const waitingBytesMax = 256 << 10

// enqueue queues a message that may be delayed by up to wait, and reports whether the queue accepted it.
func (l *lane) enqueue(q queued, wait time.Duration) bool {
	limits := &l.t.config.Limits
	l.mu.Lock()
	defer l.mu.Unlock()
	fits := !l.mu.down && len(l.mu.queue) < limits.QueueMessagesMax &&
		(l.mu.bytes+q.size <= limits.QueueBytesMax || len(l.mu.queue) == 0)
	if fits {
		l.addLocked(q)
	}
	if !fits || wait == 0 || l.mu.bytes >= waitingBytesMax {
		l.signal() // if the peer is down, this starts the next connection attempt
	} else if due := time.Now().Add(wait); l.mu.due.IsZero() || due.Before(l.mu.due) {
		l.mu.due = due
		l.delayTimer.Reset(wait)
	}
	return fits
}

// addLocked queues a message. Entries that continue a queued MsgApp are coalesced with it, so that the receiver steps
// and responds only once.
func (l *lane) addLocked(q queued) {
	if q.message.GetType() == raftpb.MsgApp {
		if i, known := l.mu.appends[q.group]; known {
			if last := &l.mu.queue[i]; last.size+q.size <= waitingBytesMax && isContinuation(q.message, last.message) {
				last.message.Entries, last.message.Commit = append(last.message.Entries,
					q.message.GetEntries()...), q.message.Commit
				l.mu.bytes, last.size = l.mu.bytes+q.size, last.size+q.size
				return
			}
		}
		l.mu.appends[q.group] = len(l.mu.queue)
		q.message.Entries = slices.Clip(q.message.GetEntries()) // the spare capacity belongs to raft
	}
	l.mu.queue = append(l.mu.queue, q)
	l.mu.bytes += q.size
}

// isContinuation reports whether the MsgApp m starts where before, from the same leader, ends.
func isContinuation(m, before *raftpb.Message) bool {
	return m.GetTo() == before.GetTo() && m.GetFrom() == before.GetFrom() && m.GetTerm() == before.GetTerm() &&
		m.GetIndex() == before.GetIndex()+uint64(len(before.GetEntries()))
}

// signal wakes the sender to check the queue.
func (l *lane) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// flush sends the delayed messages now.
func (l *lane) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.queue) > 0 {
		l.signal()
	}
}

// take moves messages for one frame from the queue to batch and returns how many are left.
func (l *lane) take(batch []queued) ([]queued, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, bytes := 0, 0
	for n < len(l.mu.queue) && (n == 0 || bytes+l.mu.queue[n].size <= l.t.config.Limits.FrameBytesTarget) {
		bytes += l.mu.queue[n].size
		n++
	}
	batch = append(batch[:0], l.mu.queue[:n]...)
	left := copy(l.mu.queue, l.mu.queue[n:])
	clear(l.mu.queue[left:])
	l.mu.queue = l.mu.queue[:left]
	l.mu.bytes -= bytes
	l.stopWaitingLocked() // the sender continues until the queue is empty
	return batch, left
}

// stopWaitingLocked resets the coalescing and delay state. Call it after each removal from the queue.
func (l *lane) stopWaitingLocked() {
	clear(l.mu.appends)
	l.mu.due = time.Time{}
	l.delayTimer.Stop()
}

// setDown sets whether messages are dropped from now on; going down also drops the queue.
func (l *lane) setDown(down bool) {
	l.mu.Lock()
	l.mu.down = down
	var lost []queued
	if down {
		lost, l.mu.queue, l.mu.bytes = l.mu.queue, nil, 0
		l.stopWaitingLocked()
	}
	l.mu.Unlock()
	l.drop(lost)
}

func (l *lane) drop(lost []queued) {
	for _, q := range lost {
		l.t.drop(l.node, q.group, q.message)
	}
}
