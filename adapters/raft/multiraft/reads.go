package multiraft

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// readAttemptsMax bounds the confirmations in flight; reads that arrive meanwhile share the next one.
	readAttemptsMax = 4
	// readRetryTicks is the time after which a request is repeated, in case it was lost. Its response still counts.
	readRetryTicks = 5
	// readRequestsMax bounds the requests that await a response, with their repetitions.
	readRequestsMax = 64
	// caughtUpWithin is how soon after its request a replica must have applied a confirmed index to be caught up.
	caughtUpWithin = 2 * time.Second
)

var (
	errNoReadLeader = fault.New(fault.Unavailable, "no_leader",
		"the shard has no leader that confirms reads now; try again")
	errReadsFull = fault.New(fault.Exhausted, "read_queue_full",
		"too many reads are queued for this shard; try again later").WithRetryAfter(time.Second)
)

// reads are the reads in flight, in three stages: waiting for a request, waiting for the leader's confirmation (Raft
// thesis, section 6.4), and confirmed at an index that is not applied yet.
type reads struct {
	nonce    uint64
	attempts uint64 // number of requests so far; makes each context unique
	age      int    // ticks since the last request
	count    int    // reads in all three stages
	// check is set when the leader changes. The replica then requests a confirmation without a read, to verify that the
	// new leader has everything that was committed here.
	check bool
	// confirmed is set once the present leader has passed that check.
	confirmed bool
	// unanswered counts the ticks for which a follower has requested confirmations without any response.
	unanswered int
	// caughtUp is set once a confirmation was applied within caughtUpWithin. Until then the replica keeps requesting
	// one, because heartbeats do not tell it how far the leader is ahead.
	caughtUp  bool
	waiting   []waitingRead
	requested []readAttempt
	indexed   []readAttempt
}

type waitingRead struct {
	ticket   Ticket
	deadline time.Duration
}

type readAttempt struct {
	id    uint64
	at    time.Duration // of the request
	index uint64        // from the confirmation
	known uint64        // the commit index at the request
	reads []waitingRead
	// isRepetition is set if it was sent only for the sake of earlier attempts.
	isRepetition bool
}

func (r *Replica) read(e Read, out *Effects) {
	q := &r.reads
	if q.count >= r.limits.ReadsWaitingMax {
		out.Reads = append(out.Reads, ReadReady{Ticket: e.Ticket, Err: errReadsFull})
		return
	}
	if r.isResigning() {
		out.Reads = append(out.Reads, ReadReady{Ticket: e.Ticket, Err: errImpaired})
		return
	}
	if r.isSuspended() {
		out.Reads = append(out.Reads, ReadReady{Ticket: e.Ticket, Err: errSuspended})
		return
	}
	q.count++
	q.waiting = append(q.waiting, waitingRead{ticket: e.Ticket, deadline: e.Deadline})
}

// requestReads requests one confirmation for all queued reads. Its context is unique, because a late response to an
// older request must not confirm a newer read.
func (r *Replica) requestReads() {
	q := &r.reads
	isNew := len(q.waiting) > 0 || q.check
	isOverdue := len(q.requested) > 0 && q.age >= readRetryTicks
	isDue := isOverdue || (isNew && len(q.requested) < readAttemptsMax)
	if !isDue || r.leader == raft.None {
		return
	}
	if r.role == raft.StateLeader && !r.settled {
		return // it may not know yet everything that was committed before its term
	}
	if len(q.requested) == readRequestsMax { // The second request takes over the reads of the first.
		q.requested[1].reads = append(q.requested[1].reads, q.requested[0].reads...)
		q.requested = slices.Delete(q.requested, 0, 1)
	}
	q.attempts++
	q.age = 0
	q.requested = append(q.requested,
		readAttempt{id: q.attempts, at: r.now, known: r.commit, reads: q.waiting, isRepetition: !isNew})
	q.waiting, q.check = nil, false
	context := binary.LittleEndian.AppendUint64(make([]byte, 0, 16), q.nonce)
	r.node.ReadIndex(binary.LittleEndian.AppendUint64(context, q.attempts))
}

// readConfirmed processes a confirmation. It counts for all reads that arrived before its request was sent, which then
// wait until its index is applied.
func (r *Replica) readConfirmed(s raft.ReadState, out *Effects) {
	q := &r.reads
	if len(s.RequestCtx) != 16 || binary.LittleEndian.Uint64(s.RequestCtx) != q.nonce {
		return
	}
	q.unanswered = 0
	id := binary.LittleEndian.Uint64(s.RequestCtx[8:])
	answered := slices.IndexFunc(q.requested, func(a readAttempt) bool { return a.id == id })
	if answered < 0 {
		return
	}
	if s.Index < q.requested[answered].known {
		r.markDiverged() // the leader does not know what was committed before the request
		return
	}
	if !q.confirmed {
		r.catchUp.missedUpTo = s.Index
	}
	q.confirmed = true
	end := answered + 1
	for _, a := range q.requested[:end] {
		a.index = s.Index
		q.indexed = append(q.indexed, a)
	}
	for end < len(q.requested) && q.requested[end].isRepetition {
		end++
	}
	q.requested = slices.Delete(q.requested, 0, end)
	r.completeReads(out)
}

// completeReads completes the reads whose index is applied.
func (r *Replica) completeReads(out *Effects) {
	q := &r.reads
	kept := q.indexed[:0]
	for _, a := range q.indexed {
		if a.index <= r.applied {
			r.completeRead(a, out)
		} else {
			kept = append(kept, a)
		}
	}
	clear(q.indexed[len(kept):])
	q.indexed = kept
}

func (r *Replica) completeRead(a readAttempt, out *Effects) {
	q := &r.reads
	q.count -= len(a.reads)
	q.caughtUp = q.caughtUp || r.now-a.at <= caughtUpWithin
	q.check = q.check || !q.caughtUp
	for _, w := range a.reads {
		out.Reads = append(out.Reads, ReadReady{Ticket: w.ticket, Index: a.index})
	}
}

// fallBehind makes the replica request confirmations until it has caught up again.
func (r *Replica) fallBehind() {
	if r.reads.caughtUp {
		r.reads.caughtUp, r.reads.check = false, true
	}
}

// requeueReads moves the reads that an earlier leader did not confirm back to waiting.
func (r *Replica) requeueReads() {
	q := &r.reads
	for _, a := range q.requested {
		q.waiting = append(q.waiting, a.reads...)
	}
	clear(q.requested)
	q.requested = q.requested[:0]
}

// tickReads rejects reads that are past their deadline or have waited too long for a leader.
func (r *Replica) tickReads(ticks int, out *Effects) {
	q := &r.reads
	if q.count == 0 && len(q.requested) == 0 {
		return
	}
	if len(q.requested) > 0 && r.role == raft.StateFollower {
		q.unanswered += min(ticks, readRetryTicks) // More at once mean that this process was paused.
	}
	q.age += ticks
	resigning := r.isResigning() || r.isSuspended() // its reads fail over to other replicas
	// So do those of a follower that hears a leader which does not hear it.
	unheard := time.Duration(q.unanswered)*TickInterval >= r.limits.LeaderWaitMax
	leaderless := r.leader == raft.None && r.now-r.leaderAge >= r.limits.LeaderWaitMax
	q.waiting = r.rejectLate(q.waiting, leaderless || unheard || resigning, out)
	for i := range q.requested {
		q.requested[i].reads = r.rejectLate(q.requested[i].reads, unheard || resigning, out)
	}
	for i := range q.indexed {
		q.indexed[i].reads = r.rejectLate(q.indexed[i].reads, resigning, out)
	}
}

// rejectLate rejects the reads past their deadline, or all of them, and returns the rest.
func (r *Replica) rejectLate(list []waitingRead, all bool, out *Effects) []waitingRead {
	kept := list[:0]
	for _, w := range list {
		if !all && (w.deadline == 0 || w.deadline > r.now) {
			kept = append(kept, w)
			continue
		}
		r.reads.count--
		out.Reads = append(out.Reads, ReadReady{Ticket: w.ticket, Err: errNoReadLeader})
	}
	return kept
}
