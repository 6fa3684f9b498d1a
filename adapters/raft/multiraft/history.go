package multiraft

import (
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// historyPointsMax bounds the history of a truncated log. Each election adds two points, and the oldest are dropped.
const historyPointsMax = 1024

// AppendHistory appends the encoding of a history to dst: index and term of each point, as uvarints.
func AppendHistory(dst []byte, history shard.History) []byte {
	for _, p := range history {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, p.Index), p.Term)
	}
	return dst
}

// ParseHistory reads what AppendHistory has written. It returns false for anything else.
func ParseHistory(data []byte) (history shard.History, ok bool) {
	for len(data) > 0 {
		var p LogPoint
		if p.Index, data, ok = takeUvarint(data); !ok {
			return nil, false
		}
		if p.Term, data, ok = takeUvarint(data); !ok {
			return nil, false
		}
		history = append(history, p)
	}
	return history, true
}

// CommittedHistory returns the history of the entries that a stopped replica knew to be committed.
func CommittedHistory(log Log, group GroupID, stored LogState) (_ shard.History, err error) {
	defer func() { rethrowUnlessLogFailure(recover(), &err) }()
	if stored.Last == stored.Truncated.Index {
		return slices.Clone(stored.History), nil // The term of that point is a guess if the replica has retired.
	}
	v := view{log: log, group: group, truncated: stored.Truncated, last: stored.Last, history: stored.History}
	return v.historyUpTo(stored.HardState.GetCommit()), nil
}

// historyUpTo returns the history of the truncated entries, and of those in the log up to an index.
func (v *view) historyUpTo(index uint64) shard.History {
	end := v.pointAt(max(index, v.truncated.Index))
	return slices.Concat(v.history, v.termChanges(v.truncated, end), shard.History{v.truncated, end})
}

// pointAt returns the point of an index inside the log.
func (v *view) pointAt(index uint64) LogPoint {
	term, err := v.Term(index)
	if err != nil {
		panic(logFailure{err})
	}
	return LogPoint{Index: index, Term: term}
}

// termChanges bisects the log between two of its points for those on both sides of each change of term.
func (v *view) termChanges(from, to LogPoint) shard.History {
	switch {
	case from.Term == to.Term:
		return nil
	case from.Index+1 == to.Index:
		return shard.History{from, to}
	}
	middle := v.pointAt(from.Index + (to.Index-from.Index)/2)
	return append(v.termChanges(from, middle), v.termChanges(middle, to)...)
}

// remember adds points to the history. It returns the history to store, or nil if there is no change.
func (v *view) remember(points shard.History) shard.History {
	if len(points) == 0 {
		return nil
	}
	all := slices.Concat(v.history, points)
	slices.SortFunc(all, func(a, b LogPoint) int { return cmp.Compare(a.Index, b.Index) })
	all = slices.Compact(all)
	v.history = all[max(0, len(all)-historyPointsMax):]
	return v.history
}

// announceHistory adds the history up to an index to a pre-vote or to the offer of a snapshot, in a field that raft
// only compares with its mark of a leadership transfer.
func (r *Replica) announceHistory(m *raftpb.Message, index uint64) {
	m.Context = AppendHistory(nil, r.view.historyUpTo(index))
}

// readableIndex returns an index up to which the log can be read: its end, unless entries are still being written.
func (r *Replica) readableIndex() uint64 {
	if r.unsyncedResponses > 0 {
		return max(r.applied, r.recovered)
	}
	return r.view.last
}

// contradictsCommitted reports whether the history in a message differs from what this replica knows to be
// committed, applied or not.
func (r *Replica) contradictsCommitted(m *raftpb.Message) bool {
	return offeredHistory(m).Contradicts(r.view.historyUpTo(min(r.commit, r.readableIndex())))
}

// offeredHistory reads what announceHistory added.
func offeredHistory(offer *raftpb.Message) shard.History {
	history, _ := ParseHistory(offer.GetContext()) // Without one, there is nothing to compare.
	return history
}
