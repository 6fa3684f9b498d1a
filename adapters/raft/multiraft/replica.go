package multiraft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Timeouts in ticks of raft's logical clock, which ticks every TickInterval. Followers detect a failed leader after 1
// to 2 s.
const (
	TickInterval   = 100 * time.Millisecond
	heartbeatTicks = 2
	electionTicks  = 10
)

const messagesInFlightMax = 256

// ReplicaConfig configures NewReplica. Limits and Logger may be left zero.
type ReplicaConfig struct {
	Group GroupID
	Log   Log
	// Recovery is the result of Recover. Its Write must be durable.
	Recovery Recovery
	// ReadNonce is a random number that distinguishes this run's read contexts from those of earlier runs of the
	// replica, whose responses may still arrive.
	// It also chooses the terms that skipTerms skips.
	ReadNonce uint64
	// RetentionBudget returns how many bytes of entries that storage has on disk may stay in the log for replicas that
	// are absent or catching up. Nil means none.
	RetentionBudget func() uint64
	// DiskShort suspends RetentionBudget, and the retention for a replica that needs a snapshot. Nil means never.
	DiskShort func() bool
	// Impaired reports whether a replica's node has a failed disk or hangs. Nil means never.
	Impaired func(replica uint64) bool
	// OutOfMemory suspends the replica, unless it leads or is the only voter. Nil means never.
	OutOfMemory func() bool
	Limits      Limits
	Logger      raft.Logger // nil: none
}

// AppliedPoint is the position of a state machine in the log.
type AppliedPoint struct {
	LogPoint
	LogTime    time.Duration
	Membership []byte // marshalled ConfState as of Index; nil when no change was applied yet
}

// Status is a replica's local view of its Raft group.
type Status struct {
	Leader  uint64 // replica id of the leader, 0 when none is known
	Leads   bool   // this replica leads
	Settled bool   // it leads and has applied an entry of its own term, so it accepts writes and reads
	Solo    bool   // Settled, and the only voter
	Alone   bool   // Solo, and there are no learners
	Voter   bool   // this replica votes, in the configuration that it has applied
	// CaughtUp is true once this replica can stand in for any other in a quorum: it votes, outside a joint
	// configuration, and has applied what the leader had committed a moment earlier. It turns false again when the
	// replica falls far behind or needs a snapshot.
	CaughtUp bool
	// Suspended is true while the replica takes no entries, because of ReplicaConfig.OutOfMemory.
	Suspended bool
	// SharesHistory is that of outbound.ShardStatus.
	SharesHistory bool
	Term          uint64
	Commit        uint64
	Applied       uint64
}

// Replica is the core of one replica: a raft.RawNode and everything that the library leaves to its user, as a
// deterministic function of the events passed to Step. It starts no goroutine and reads no clock. Its only I/O is
// reading old entries from the Log. It is not safe for concurrent use.
type Replica struct {
	group  GroupID
	id     uint64
	limits Limits
	node   *raft.RawNode
	view   *view

	now         time.Duration
	role        raft.StateType
	leader      uint64
	term        uint64
	commit      uint64
	applied     uint64
	appliedTerm uint64
	recovered   uint64 // the commit index at the start
	settled     bool
	leaderAge   time.Duration            // when the Raft group last had a leader, as far as this replica knows
	lastContact map[uint64]time.Duration // when the last message of each other replica arrived

	// logTime is the replicated clock. A settled leader stamps entries with base plus the time elapsed from since.
	logTime struct {
		seen        time.Duration // largest in the entries passed to the state machine
		base, since time.Duration
	}
	confState *raftpb.ConfState
	confIndex uint64 // of the entry that changed confState last, or later
	// confKnown is an entry of this leader's term. A follower that has it also knows that confState is committed.
	confKnown LogPoint
	hardState struct {
		waiting    *raftpb.HardState // the newest, until it is part of a write
		mustSync   bool              // waiting has a term or vote that is in no write yet
		term, vote uint64            // of the newest
	}
	proposals proposals
	reads     reads
	change    change
	snapshots snapshots
	retention retention
	catchUp   catchUp
	loss      loss
	retired   *Append // set once the log is known to have lost its tail; see retire
	diverged  bool    // see markDiverged

	impaired          func(replica uint64) bool
	unsyncedResponses int // in the Appends that are not durable yet

	outOfMemory   func() bool
	isOutOfMemory bool // at the last tick

	election   election
	abstention abstention
}

// NewReplica returns a recovered replica. Call Step once, without events, to start it.
func NewReplica(c ReplicaConfig) (_ *Replica, err error) {
	defer func() { rethrowUnlessLogFailure(recover(), &err) }()
	rec := c.Recovery
	if rec.NeedsSnapshot {
		return nil, fault.Newf(fault.Corrupt, "snapshot_needed",
			"the log of %s starts at %d but its state ends at %d; it needs a snapshot",
			c.Group, rec.Stored.First(), rec.Applied.Index)
	}
	if err := c.Limits.validate(); err != nil {
		return nil, err
	}
	if c.Logger == nil {
		c.Logger = quietLogger{}
	}
	if c.RetentionBudget == nil {
		c.RetentionBudget = func() uint64 { return 0 }
	}
	if c.DiskShort == nil {
		c.DiskShort = func() bool { return false }
	}
	if c.Impaired == nil {
		c.Impaired = func(uint64) bool { return false }
	}
	if c.OutOfMemory == nil {
		c.OutOfMemory = func() bool { return false }
	}
	confState, err := unmarshalConfState(rec.Applied.Membership)
	if err != nil {
		return nil, err
	}
	r := &Replica{
		group: c.Group, id: rec.Stored.Identity.ReplicaID, limits: c.Limits, confState: confState,
		term: rec.Stored.HardState.GetTerm(), commit: rec.Stored.HardState.GetCommit(), applied: rec.Applied.Index,
		lastContact: map[uint64]time.Duration{}, impaired: c.Impaired, outOfMemory: c.OutOfMemory,
	}
	r.confIndex = rec.Applied.Index
	r.appliedTerm = rec.Applied.Term
	r.recovered = r.commit
	r.logTime.seen = rec.Applied.LogTime
	r.hardState.term, r.hardState.vote = r.term, rec.Stored.HardState.GetVote()
	r.planAbstention()
	r.planTermSkip(c.ReadNonce)
	r.catchUp.probed = map[uint64]uint64{}
	r.reads.nonce = c.ReadNonce
	r.retention = retention{budget: c.RetentionBudget, diskShort: c.DiskShort, durable: rec.Applied.Index}
	r.view = &view{
		log: c.Log, group: c.Group, hardState: rec.Stored.HardState, confState: confState,
		truncated: rec.Stored.Truncated, last: rec.Stored.Last, bytesMax: c.Limits.CacheBytesMax,
		snapshot: r.offerSnapshot, history: rec.Stored.History, applied: rec.Applied.Index,
	}
	r.node, err = raft.NewRawNode(r.raftConfig(c.Logger))
	if err != nil {
		return nil, fmt.Errorf("start raft of %s: %w", c.Group, err)
	}
	return r, nil
}

func (r *Replica) raftConfig(logger raft.Logger) *raft.Config {
	return &raft.Config{
		ID: r.id, Storage: r.view, Applied: r.applied, Logger: logger,
		ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks,
		AsyncStorageWrites: true, CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		DisableProposalForwarding: true, ReadOnlyOption: raft.ReadOnlySafe,
		MaxInflightMsgs:          messagesInFlightMax,
		MaxInflightBytes:         uint64(r.limits.InflightBytesMax),
		MaxSizePerMsg:            uint64(r.limits.MessageBytesMax),
		MaxCommittedSizePerReady: uint64(r.limits.ApplyBytesMax),
		// Never reached: proposeWaiting keeps below UncommittedBytesMax, except for a single larger entry.
		MaxUncommittedEntriesSize: uint64(2 * (r.limits.UncommittedBytesMax + r.limits.CommandBytesMax)),
	}
}

// Status returns the status at the end of the last Step.
func (r *Replica) Status() Status {
	voter := r.retired == nil && !r.diverged && slices.Contains(r.confState.GetVoters(), r.id)
	return Status{
		Leader: r.leader, Leads: r.role == raft.StateLeader, Settled: r.settled,
		Solo: r.settled && r.isSoleVoter(), Alone: r.settled && r.isAlone(), Voter: voter,
		CaughtUp: r.reads.caughtUp && voter && len(r.confState.GetVotersOutgoing()) == 0,
		Term:     r.term, Commit: r.commit, Applied: r.applied, Suspended: r.isSuspended(),
		// A learner does not notice when its leader is gone.
		SharesHistory: r.settled || (voter && r.reads.confirmed && r.appliedTerm == r.term && !r.isSuspended()),
	}
}

// Step processes events in order and adds the effects to out; now is the monotonic time. Pass all queued events in one
// Step, so that their proposals become one entry and their reads share one confirmation. An error is fatal for the
// node: the log cannot be read, or has an entry that no leader could have written.
func (r *Replica) Step(now time.Duration, events []Event, out *Effects) (err error) {
	defer func() { rethrowUnlessLogFailure(recover(), &err) }()
	r.now = max(r.now, now)
	if r.leaderAge == 0 {
		r.leaderAge = r.now
	}
	for _, event := range events {
		if r.diverged {
			break
		}
		if r.retired != nil {
			appended, is := event.(Appended)
			out.LogLost = out.LogLost || is && appended.Append == r.retired
			continue
		}
		if err := r.process(event, out); err != nil {
			return err
		}
	}
	if r.retired != nil {
		return nil
	}
	if !r.diverged && r.role == raft.StateFollower && r.leader == raft.None && r.isSoleVoter() &&
		r.applied >= r.commit {
		// A sole voter need not wait for an election timeout. It replays its log first, since a campaign reads all
		// unapplied entries in search of configuration changes.
		if err := r.node.Campaign(); err != nil {
			return fmt.Errorf("campaign for %s: %w", r.group, err)
		}
	}
	for {
		out.Diverged = r.diverged
		if r.diverged {
			return nil
		}
		r.skipTerms()
		r.proposeWaiting(out)
		r.requestReads()
		if !r.node.HasReady() {
			r.requestEntries(out)
			out.WantSnapshot = out.WantSnapshot || r.snapshots.wanted
			out.Offered = cmp.Or(r.snapshots.offered, out.Offered)
			r.snapshots.wanted, r.snapshots.offered = false, nil
			return nil
		}
		if err := r.collect(out); err != nil {
			return err
		}
	}
}

func (r *Replica) process(event Event, out *Effects) error {
	switch e := event.(type) {
	case Tick:
		r.tick(e.Count, out)
	case Receive:
		r.receive(e.Message, out)
	case Propose:
		r.propose(e, out)
	case Read:
		r.read(e, out)
	case Appended:
		r.appended(e.Append, out)
	case Applied:
		return r.entriesApplied(e, out)
	case EntriesLoaded:
		return r.entriesLoaded(e)
	case Durable:
		r.retention.durable = max(r.retention.durable, e.Index)
		r.truncate(out)
	case TransferLeader:
		r.transfer(e.To)
	case ChangeMembership:
		r.changeMembership(e, out)
	case SnapshotMade:
		r.snapshotMade(e.Snapshot)
	case SnapshotGone:
		r.snapshotGone(e.Index)
	case SnapshotFetched:
		r.snapshotFetched(e.Message)
	case SnapshotInstalled:
		r.snapshotInstalled(e, out)
	case SnapshotSent:
		r.snapshotSent(e)
	case Unreachable:
		delete(r.catchUp.probed, e.Replica)
		r.node.ReportUnreachable(e.Replica)
	default:
		return fault.Newf(fault.Internal, "unknown_event", "%T is not an event of a replica", event)
	}
	return nil
}

func (r *Replica) tick(count int, out *Effects) {
	r.tickSuspension()
	for range count {
		r.tickRaft()
	}
	r.expireProposals(out)
	r.tickReads(count, out)
	r.retrySnapshots(count)
	r.tickRetention(count, out)
	if r.isResigning() {
		r.resign()
	}
	if r.commit > r.applied+caughtUpLagMax && r.role != raft.StateLeader && r.impaired(r.id) {
		r.fallBehind() // So it applies its backlog at the pace of its flushes.
	}
}

// receive processes a message of another replica. It drops messages for an earlier replica of this node.
func (r *Replica) receive(m *raftpb.Message, out *Effects) {
	from := m.GetFrom()
	if m.GetTo() != r.id || from == r.id || from == raft.None || raft.IsLocalMsgTarget(from) {
		return
	}
	r.lastContact[from] = r.now
	if r.filterWhileSuspended(m) || r.filterAfterLoss(m, out) || r.filterWhileAbstaining(m, out) {
		return
	}
	if r.conflictsWithCommitted(m) {
		r.markDiverged()
		return
	}
	if r.acksBeyondLog(m) {
		return
	}
	switch m.GetType() {
	case raftpb.MsgProp:
		// Only this replica's own proposals may enter its log, because matchProposed finds them by their order.
	case raftpb.MsgReadIndex:
		// A leader that has not applied an entry of its own term may not know everything that was committed before.
		// Raft lets a sole voter respond anyway, so drop the message; the other replica retries.
		if r.role != raft.StateLeader || r.settled {
			r.step(m)
		}
	case raftpb.MsgSnap:
		r.receiveSnapshot(m, out)
	case raftpb.MsgApp:
		if m.GetCommit() > r.view.last+caughtUpLagMax {
			r.fallBehind()
		}
		if r.unsyncedResponses < unsyncedResponsesMax {
			r.step(m)
		}
	case raftpb.MsgPreVote:
		r.receivePreVote(m)
	case raftpb.MsgVoteResp:
		r.backOff(m)
		r.step(m)
	case raftpb.MsgTimeoutNow:
		if !r.isResigning() { // the leader may not know that it is impaired
			r.step(m)
		}
	case raftpb.MsgHeartbeat:
		r.learnNeeded(m)
		r.step(m)
	default:
		r.step(m)
	}
}

// step passes a message to raft. Raft rejects local message types from the network and responses from unknown replicas;
// both errors are ignored.
func (r *Replica) step(m *raftpb.Message) {
	err := r.node.Step(m)
	if err != nil && !errors.Is(err, raft.ErrProposalDropped) && !errors.Is(err, raft.ErrStepLocalMsg) &&
		!errors.Is(err, raft.ErrStepPeerNotFound) {
		panic(fmt.Sprintf("raft of %s rejects %s: %v", r.group, m.GetType(), err))
	}
}

// isSoleVoter reports whether this replica is the only voter of its Raft group.
func (r *Replica) isSoleVoter() bool {
	return len(r.confState.GetVoters()) == 1 && r.confState.GetVoters()[0] == r.id &&
		len(r.confState.GetVotersOutgoing()) == 0
}
