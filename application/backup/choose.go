package backup

import (
	"cmp"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Position is a position in the log of a shard. The zero Position is before every entry.
type Position struct{ Term, Index uint64 }

// Compare orders positions as Raft does when it elects a leader: by term, then by index.
func (p Position) Compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index))
}

// foundingIndex is where the log of a shard begins that was never truncated. A new, empty shard continues there.
const foundingIndex = 1

// Replica is what a data directory has of a shard: a file with its samples, a log with its newest writes, or both.
type Replica struct {
	Source string // the directory, for display

	Path string     // of the file; "" without one that can be read
	File Position   // of the newest entry in the file
	Loss shard.Loss // of a file that was salvaged

	HasLog   bool
	LogStart uint64   // the index before the first entry in the log
	LogEnd   Position // of the last entry in the log, committed or not

	History  shard.History // of the entries in file and log that are known to be committed
	Diverged bool          // its node has found that the quorum went on without some of its entries

	Newest metric.Timestamp // the greatest timestamp in file and log
	Damage error            // why a part of the replica cannot be used
}

// End returns the newest position that the replica reaches on its own.
func (c Replica) End() Position {
	if c.continues(c) {
		return c.LogEnd
	}
	return c.File
}

// divergesFrom reports whether the replicas may have committed different entries at one index.
func (c Replica) divergesFrom(other *Replica) bool {
	return other != nil && (c.Diverged != other.Diverged || c.History.Contradicts(other.History))
}

// continues reports whether the log of c continues the file of base. One that ends before that file does not.
func (c Replica) continues(base Replica) bool {
	starts := base.File.Index >= c.LogStart || base.File.Index == 0 && c.LogStart <= foundingIndex
	return c.HasLog && starts && !base.Loss.LogUnusable && c.LogEnd.Compare(base.File) >= 0
}

// Choice is how a shard is rebuilt from its replicas.
type Choice struct {
	File *Replica // nil: begin with an empty shard
	Log  *Replica // whose log continues the file; nil: the file is enough
	End  Position
}

// Choose returns the way to rebuild a shard that reaches the newest position, or false if there is nothing to begin
// with.
//
// The log with the newest last entry has every committed write that any of the replicas has. That is why Raft elects
// its owner. Its last entries may not be committed: they are kept, because some of them may have been acknowledged.
//
// Sealed files without their head are the last resort, however far they reach: they lack samples of any age, and
// deletions.
func Choose(replicas []Replica) (best Choice, found bool) {
	empty := Replica{}
	for i := range replicas {
		base := &replicas[i]
		if base.Path != "" {
			best.improve(Choice{File: base, End: base.File})
		}
		for j := range replicas {
			log := &replicas[j]
			if base.Path != "" && log.continues(*base) && (log == base || !log.divergesFrom(base)) {
				best.improve(Choice{File: base, Log: log, End: log.LogEnd})
			}
			if log.continues(empty) {
				best.improve(Choice{Log: log, End: log.LogEnd})
			}
		}
	}
	return best, best.End.Index >= foundingIndex || best.Loss().HeadLost
}

// improve replaces c by a choice of a higher rank, or one that reaches further, or as far with less loss, fewer
// replicas or less to replay.
func (c *Choice) improve(by Choice) {
	order := cmp.Or(cmp.Compare(by.rank(), c.rank()), by.End.Compare(c.End), c.Loss().Compare(by.Loss()),
		cmp.Compare(by.simplicity(), c.simplicity()), by.from().Compare(c.from()))
	if order > 0 {
		*c = by
	}
}

// rank is highest for a choice with a head, unless that has no write: sealed files alone are better than nothing.
func (c *Choice) rank() int {
	switch {
	case c.Loss().HeadLost:
		return 1
	case c.End.Index <= foundingIndex:
		return 0
	}
	return 2
}

// Omits reports whether a replica is of another history than the chosen ones, so that it may have acknowledged writes
// which they lack, however far they reach.
func (c *Choice) Omits(r *Replica) bool {
	if r == c.File || r == c.Log || max(r.File.Index, r.LogEnd.Index) <= foundingIndex {
		return false
	}
	return r.divergesFrom(c.File) || r.divergesFrom(c.Log)
}

// Loss returns what the chosen file lacks.
func (c *Choice) Loss() shard.Loss {
	if c.File == nil {
		return shard.Loss{}
	}
	return c.File.Loss
}

// from returns the position from which the log is replayed.
func (c *Choice) from() Position {
	if c.File == nil {
		return Position{}
	}
	return c.File.File
}

// simplicity is greater for a choice of one replica than for one of two.
func (c *Choice) simplicity() int {
	switch {
	case c.File == nil && c.Log == nil:
		return 0
	case c.File != nil && c.Log != nil && c.File != c.Log:
		return 1
	}
	return 2
}
