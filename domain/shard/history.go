package shard

import (
	"slices"
)

// LogPoint is a position in a Raft log: an index and the term of the entry there.
type LogPoint struct {
	Index uint64
	Term  uint64
}

// History is a set of points of committed entries in one Raft log. Terms never decrease in a log, so the points on both
// sides of each change of term give the term of every entry between them.
type History []LogPoint

// Contradicts reports whether no log can have the points of both histories. Then a quorum has lost committed entries,
// and has committed others in their place.
func (h History) Contradicts(other History) bool {
	return slices.ContainsFunc(h, func(a LogPoint) bool {
		return slices.ContainsFunc(other, func(b LogPoint) bool {
			return (a.Index <= b.Index && a.Term > b.Term) || (a.Index >= b.Index && a.Term < b.Term)
		})
	})
}
