package multiraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// collect turns one Ready into effects.
func (r *Replica) collect(out *Effects) error {
	ready := r.node.Ready()
	r.updateState(ready, out)
	r.matchProposed(ready.Entries, out)
	for _, s := range ready.ReadStates {
		r.readConfirmed(s, out)
	}
	for _, m := range ready.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			r.emitAppend(m, out)
		case raft.LocalApplyThread:
			if err := r.emitApply(m, out); err != nil {
				return err
			}
		default:
			r.emitMessage(m, out)
		}
	}
	return nil
}

// emitMessage sends a message of raft to another replica, with what this package adds to it.
func (r *Replica) emitMessage(m *raftpb.Message, out *Effects) {
	if r.isSuspended() {
		return // A leader that heard from it would resend entries after each heartbeat, and make snapshots for it.
	}
	switch m.GetType() {
	case raftpb.MsgApp:
		if !r.trimProbe(m) {
			return
		}
	case raftpb.MsgHeartbeat:
		r.announceNeeded(m)
	case raftpb.MsgSnap:
		r.announceHistory(m, m.GetSnapshot().GetMetadata().GetIndex())
	case raftpb.MsgPreVote:
		r.announceHistory(m, r.readableIndex())
	case raftpb.MsgVote:
		if m.GetTerm() < r.term {
			return // That candidacy is over, as after skipTerms, and a vote for it would cost an fsync.
		}
		if m.GetTerm() == r.election.skippedTo {
			m.Context = nil // It is no transfer, so replicas that have a leader ignore it.
		}
	default:
	}
	out.Send = append(out.Send, m)
}

// updateState updates leader, term and commit index.
func (r *Replica) updateState(ready raft.Ready, out *Effects) {
	role, leader, term := r.role, r.leader, r.term
	if s := ready.SoftState; s != nil {
		role, leader = s.RaftState, s.Lead
	}
	if h := ready.HardState; !raft.IsEmptyHardState(h) {
		term, r.commit = h.GetTerm(), h.GetCommit()
	}
	if leader != raft.None || r.leader != raft.None {
		r.leaderAge = r.now
	}
	if role == r.role && leader == r.leader && term == r.term {
		return
	}
	if term != r.term {
		r.election.termTicks = 0
	}
	changed := leader != r.leader || term != r.term
	lost := r.role == raft.StateLeader && (role != raft.StateLeader || term != r.term)
	r.role, r.leader, r.term = role, leader, term
	if changed {
		r.requeueReads()
		r.reads.confirmed = false
		r.reads.unanswered = 0
		r.reads.check = role == raft.StateFollower && leader != raft.None
	}
	if role == raft.StateLeader {
		r.startRetaining()
		clear(r.catchUp.probed)
	}
	if lost {
		r.settled = false
		r.abandonProposals(out)
	}
}

// emitAppend turns a MsgStorageAppend into an Append. A HardState that only advances the commit index needs no write of
// its own, because recovery works without it: it becomes part of the next write.
func (r *Replica) emitAppend(m *raftpb.Message, out *Effects) {
	h := &r.hardState
	if m.Term != nil {
		h.waiting = &raftpb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
		h.mustSync = h.mustSync || m.GetTerm() != h.term || m.GetVote() != h.vote
		h.term, h.vote = m.GetTerm(), m.GetVote()
	}
	a := &Append{Write: LogWrite{Group: r.group, Entries: m.GetEntries()}}
	a.isBacklog = len(a.Write.Entries) > 0 && a.Write.Entries[0].GetIndex() <= r.catchUp.missedUpTo
	a.responses = r.deliverPreVotes(m.GetResponses(), out)
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		r.resetToSnapshot(s, a)
		out.Fetch = nil // a repeated offer that arrived in the same Step
	}
	if len(a.responses) == 0 && len(a.Write.Entries) == 0 && a.install == nil {
		return
	}
	if h.mustSync || len(a.Write.Entries) > 0 || a.install != nil {
		r.takeHardState(a)
	}
	r.view.append(a.Write.Entries)
	r.unsyncedResponses += len(a.responses)
	out.Appends = append(out.Appends, a)
}

// takeHardState adds the newest HardState to a write.
func (r *Replica) takeHardState(a *Append) {
	a.Write.HardState = r.hardState.waiting
	if r.hardState.mustSync {
		r.election.unsyncedVote = a
	}
	r.hardState.waiting, r.hardState.mustSync = nil, false
}

// appended delivers the messages that waited for a write: to raft itself, or to other replicas.
func (r *Replica) appended(a *Append, out *Effects) {
	r.unsyncedResponses -= len(a.responses)
	if a == r.election.unsyncedVote {
		r.election.unsyncedVote = nil
	}
	if a.install != nil {
		a.install.responses = a.responses
		a.install.started = true
		out.Install = a.install
		return
	}
	if i := r.snapshots.installing; i != nil && i.started {
		// The responses to the snapshot must be delivered first.
		i.responses = append(i.responses, a.responses...)
		return
	}
	r.deliver(a.responses, out)
}

func (r *Replica) deliver(responses []*raftpb.Message, out *Effects) {
	for _, m := range responses {
		if m.GetTo() == r.id {
			r.step(m)
		} else {
			out.Send = append(out.Send, m)
		}
	}
}

// emitApply turns a MsgStorageApply into an Apply.
func (r *Replica) emitApply(m *raftpb.Message, out *Effects) error {
	a := &Apply{Entries: make([]inbound.Entry, len(m.GetEntries())), responses: m.GetResponses()}
	for i, e := range m.GetEntries() {
		entry := &a.Entries[i]
		entry.Index, entry.Term = e.GetIndex(), e.GetTerm()
		var err error
		switch {
		case e.GetType() != raftpb.EntryNormal:
			err = r.applyMembership(e, entry, a, out)
		case len(e.GetData()) > 0:
			entry.LogTime, entry.Commands, err = parseEnvelope(e.GetData())
		}
		if err != nil {
			return fault.From(err).WithDetail("raft_group", r.group.String()).WithDetail("index", entry.Index)
		}
		r.logTime.seen = max(r.logTime.seen, entry.LogTime)
		entry.LogTime = r.logTime.seen
	}
	r.proposals.markCommitted(a.Entries[len(a.Entries)-1].Index)
	out.Applies = append(out.Applies, a)
	return nil
}

// entriesApplied completes the requests that waited for the entries.
func (r *Replica) entriesApplied(e Applied, out *Effects) error {
	entries, outcomes := e.Apply.Entries, e.Outcomes
	for i := range entries {
		n := len(entries[i].Commands)
		if n > len(outcomes) {
			return errOutcomes.WithDetail("raft_group", r.group.String()).WithDetail("index", entries[i].Index)
		}
		r.completeProposed(&entries[i], outcomes[:n], out)
		outcomes = outcomes[n:]
	}
	if len(outcomes) > 0 {
		return errOutcomes.WithDetail("raft_group", r.group.String())
	}
	for _, c := range e.Apply.changes {
		r.completeChange(c, out)
	}
	last := entries[len(entries)-1]
	r.applied = last.Index
	r.appliedTerm = last.Term
	r.view.markApplied(last.Index, r.isAlone())
	r.deliver(e.Apply.responses, out)
	if r.role == raft.StateLeader && !r.settled && last.Term == r.term {
		// Everything that earlier leaders committed is applied, so all their log times are known.
		r.settled, r.reads.caughtUp = true, true
		r.logTime.base, r.logTime.since = r.logTime.seen, r.now
		if r.confKnown.Term != r.term {
			// The membership was applied before the empty entry that started this leadership.
			r.confKnown = LogPoint{Index: last.Index, Term: r.term}
		}
	}
	if len(e.Apply.changes) > 0 {
		r.announceMembership()
	}
	r.completeReads(out)
	return nil
}

var errOutcomes = fault.New(fault.Internal, "outcomes_mismatch",
	"the state machine did not return one outcome for each command")
