package ingest

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/application/command"
)

// lane is the gateway's side of its session with one shard.
type lane struct {
	session  uint64 // 0 if none is open
	opening  *Task  // the task that registers the next session; nil if there is none
	failure  error  // of the latest attempt to register a session; nil once one is open
	next     uint64 // sequence of the next command
	lowest   uint64 // lowest sequence whose outcome is still awaited
	resolved [command.WindowMax / 64]uint64
	parked   []*Task // tasks that wait for a session or for space in its window, in order; some may be over
}

// open starts a new session.
func (l *lane) open(session uint64) {
	l.session, l.next, l.lowest, l.opening, l.failure = session, 1, 1, nil, nil
	clear(l.resolved[:])
}

// close drops a session that the shard no longer knows. It does nothing if another one is open already.
func (l *lane) close(session uint64) {
	if l.session == session {
		l.session = 0
	}
}

// full reports whether the session's window has no space for another command.
func (l *lane) full() bool { return l.next-l.lowest >= command.WindowMax }

// take assigns the next sequence.
func (l *lane) take() (sequence, lowest uint64) {
	sequence = l.next
	l.next++
	return sequence, l.lowest
}

// resolve records that the outcome of a sequence is no longer awaited.
func (l *lane) resolve(session, sequence uint64) {
	if session != l.session {
		return
	}
	l.resolved[sequence%command.WindowMax/64] |= 1 << (sequence % 64)
	for l.lowest < l.next && l.resolved[l.lowest%command.WindowMax/64]&(1<<(l.lowest%64)) != 0 {
		l.resolved[l.lowest%command.WindowMax/64] &^= 1 << (l.lowest % 64)
		l.lowest++
	}
}

// pop removes and returns the first parked task that is not over, or nil.
func (l *lane) pop() *Task {
	for len(l.parked) > 0 {
		t := l.parked[0]
		l.parked[0] = nil
		l.parked = l.parked[1:]
		if t.state == parked {
			return t
		}
	}
	l.parked = nil
	return nil
}

// popNewest removes and returns the last parked task that is not over, or nil. It forgets those that are over.
func (l *lane) popNewest() *Task {
	l.parked = slices.DeleteFunc(l.parked, func(t *Task) bool { return t.state != parked })
	last := len(l.parked) - 1
	if last < 0 {
		return nil
	}
	t := l.parked[last]
	l.parked = slices.Delete(l.parked, last, last+1)
	return t
}
