package cluster

// Cause is why a quorum cannot rely on a replica, or cannot do without one.
type Cause uint8

// The causes of an Obstacle.
const (
	NoLeader       Cause = iota + 1
	TooFewVoters         // more are being added
	NoSpareReplica       // and the group will not get one
	NodeUnreachable
	NodeUnheard // it has not reported recently
	NodeDiskFailed
	NodeHung
	NodeDiskExhausted
	NodeCannotFlush
	NodeCorrupt
	NodeBehind
	LinkCut
)

// Obstacle is a reason to wait. The zero value is none.
type Obstacle struct {
	Cause Cause
	Node  NodeID // zero if the cause concerns a whole group
	Peer  NodeID // the other end of a LinkCut, whose name sorts last
}

func (o Obstacle) exists() bool { return o.Cause != 0 }

func cutBetween(a, b NodeID) Obstacle {
	if a.text > b.text {
		a, b = b, a
	}
	return Obstacle{Cause: LinkCut, Node: a, Peer: b}
}

// Obstacles has the groups that each obstacle concerns.
type Obstacles map[Obstacle]GroupCount

func (o Obstacles) addShard(found ...Obstacle) {
	for _, obstacle := range found {
		if obstacle.exists() {
			o[obstacle] = GroupCount{Shards: o[obstacle].Shards + 1, Meta: o[obstacle].Meta}
		}
	}
}

func (o Obstacles) addMeta(found ...Obstacle) {
	for _, obstacle := range found {
		o[obstacle] = GroupCount{Shards: o[obstacle].Shards, Meta: true}
	}
}
