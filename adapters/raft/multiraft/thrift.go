package multiraft

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

const (
	// spareWait is how long a message may wait that nobody waits for: entries for a follower that their majority does without, the
	// notice of a commit, or a heartbeat. A read asks the leader, whose answer takes them along.
	spareWait = 100 * time.Millisecond
	// promptMax is how soon the followers of that majority must confirm entries. Otherwise no entries wait.
	promptMax = 10 * time.Millisecond
	// spareEntriesMax bounds the entries that wait. Raft counts them as in flight, and a follower that is far behind may not lead.
	spareEntriesMax = 64
	// changeTicks is for how long no entries wait after leader or members have changed, or are to.
	changeTicks = 2 * electionTicks
)

// thrift says how long the messages of a Raft group may wait. While a majority confirms entries promptly, the other followers get
// many at a time, for one frame and one fsync. It only delays messages, which Raft allows anybody.
type thrift struct {
	prompt []promptFollower // with the leader a majority
	spare  []uint64         // the other voters, as far as they are up to date
	leader uint64           // as of the last step
	ticks  int              // since the last change
}

// promptFollower is a follower that gets entries at once.
type promptFollower struct {
	id      uint64
	quick   bool          // it has confirmed the last measured entry within promptMax
	awaited uint64        // the entry that is being measured; 0: none
	sent    time.Duration // when that left
}

// observe notes what the events of a step have done. placeOf is Transport.PlaceOf for this Raft group.
func (t *thrift) observe(r *Replica, events []Event, out *Effects, placeOf func(replica uint64) string) {
	changed, ticks := out.MembershipChanged || r.leader != t.leader || r.leader == raft.None, 0
	for _, event := range events {
		switch e := event.(type) {
		case Receive:
			t.confirmed(e.Message, r.now)
		case Tick:
			ticks += e.Count
		case TransferLeader, ChangeMembership, Unreachable:
			changed = true
		}
	}
	if t.ticks += ticks; changed {
		*t = thrift{leader: r.leader}
	} else if ticks > 0 && t.ticks >= changeTicks && r.settled {
		t.choose(r, placeOf)
	}
}

// choose divides the voters that are up to date. All Raft groups of a node prefer the same nodes, so that the connections to the
// others stay quiet.
func (t *thrift) choose(r *Replica, placeOf func(uint64) string) {
	var able []uint64
	r.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if id != r.id && kind == raft.ProgressTypePeer && p.State == tracker.StateReplicate && r.now-r.heard[id] <= silentAfter {
			able = append(able, id)
		}
	})
	needed := len(r.confState.GetVoters()) / 2
	if len(able) <= needed || len(r.confState.GetVotersOutgoing()) > 0 {
		t.prompt, t.spare = nil, nil
		return
	}
	slices.SortFunc(able, func(a, b uint64) int { return cmp.Compare(placeOf(a), placeOf(b)) })
	t.spare = able[needed:]
	if slices.EqualFunc(t.prompt, able[:needed], func(f promptFollower, id uint64) bool { return f.id == id }) {
		return
	}
	t.prompt = make([]promptFollower, needed)
	for i := range t.prompt {
		t.prompt[i].id = able[i]
	}
}

func (t *thrift) confirmed(m *raftpb.Message, now time.Duration) {
	if m.GetType() != raftpb.MsgAppResp {
		return
	}
	if m.GetReject() { // somebody has to catch up
		*t = thrift{}
	}
	for i := range t.prompt {
		if f := &t.prompt[i]; f.id == m.GetFrom() && f.awaited != 0 && m.GetIndex() >= f.awaited {
			f.quick, f.awaited = now-f.sent <= promptMax, 0
		}
	}
}

// waitOf returns how long a message that leaves now may wait.
func (t *thrift) waitOf(m *raftpb.Message, now time.Duration) time.Duration {
	if t.ticks < changeTicks {
		return 0
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp:
		if len(m.GetContext()) == 0 { // of no read
			return spareWait
		}
	case raftpb.MsgApp:
		if t.isSpare(m, now) || len(m.GetEntries()) == 0 && m.GetCommit() == m.GetIndex() {
			return spareWait
		}
	default:
	}
	return 0
}

// isSpare notes that a MsgApp leaves, and reports whether it may wait since the majority does without its receiver.
func (t *thrift) isSpare(m *raftpb.Message, now time.Duration) bool {
	entries, allQuick := m.GetEntries(), true
	for i := range t.prompt {
		f := &t.prompt[i]
		if f.id == m.GetTo() && f.awaited == 0 && len(entries) > 0 {
			f.awaited, f.sent = entries[len(entries)-1].GetIndex(), now
		}
		allQuick = allQuick && f.quick && (f.awaited == 0 || now-f.sent <= promptMax)
	}
	full := m.GetIndex()/spareEntriesMax != (m.GetIndex()+uint64(len(entries)))/spareEntriesMax
	return allQuick && !full && slices.Contains(t.spare, m.GetTo())
}
