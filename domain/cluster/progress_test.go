package cluster

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// surveyOf returns a cluster with one shard, which has committed up to an index. Each description names a node, and how
// it differs from a healthy one with a replica. The first leads, and the first three are the meta group.
func surveyOf(commit uint64, descriptions ...string) *Survey {
	s := &Survey{Nodes: map[NodeID]NodeCondition{}, Shards: []GroupCondition{{}}}
	for i, description := range descriptions {
		words := strings.Fields(description)
		is := func(word string) bool { return slices.Contains(words, word) }
		id := NodeID{text: words[0]}
		n := NodeCondition{
			Unreachable: is("silent"), Reported: !is("unheard"), ReportAge: 900 * time.Millisecond,
			DiskFailed: is("stalled"), Hung: is("hung"), FlushFails: is("unflushed"), Corrupt: is("corrupt"),
		}
		r := ReplicaCondition{
			Node: id, Learner: is("learner"), Departing: is("departing"), Reported: !is("opening"),
			Term: 2, Commit: commit, Applied: commit,
		}
		for _, word := range words[1:] {
			switch kind, other, _ := strings.Cut(word, ":"); kind {
			case "dying":
				n.ReportAge = 2500 * time.Millisecond
			case "full":
				n.DiskFreeBytes = new(int64(400 << 20))
			case "exhausted":
				n.DiskFreeBytes = new(int64(428 << 10))
			case "lagging":
				r.Applied -= 20
			case "behind":
				r.Applied -= 200
			case "outdated":
				r.Term = 1
			case "cut":
				n.CutFrom = append(n.CutFrom, NodeID{text: other})
			}
		}
		s.Nodes[id] = n
		if !is("empty") {
			s.Shards[0].Replicas = append(s.Shards[0].Replicas, r)
		}
		if i < 3 {
			s.Meta.Replicas = append(s.Meta.Replicas, ReplicaCondition{Node: id})
		}
	}
	s.Meta.Leader = s.Meta.Replicas[0].Node
	s.Shards[0].Leader = s.Meta.Leader
	return s
}

// underLoad returns the progress of a cluster that commits 100 entries between its surveys.
func underLoad(nodes ...string) Progress {
	return Progress{Before: surveyOf(1000, nodes...), Now: surveyOf(1100, nodes...), Interval: 2 * time.Second}
}

// expectObstacles returns a function that checks a decision about the node a.
func expectObstacles(t *testing.T, decide func(Progress, NodeID) Obstacles) func(Obstacles, ...string) {
	t.Helper()
	return func(want Obstacles, descriptions ...string) {
		t.Helper()
		if got := decide(underLoad(descriptions...), NodeID{text: "a"}); !maps.Equal(got, want) {
			t.Errorf("%q: %v, want %v", descriptions, got, want)
		}
	}
}

func on(node string, cause Cause) Obstacle { return Obstacle{Cause: cause, Node: NodeID{text: node}} }

var inShard, inMeta, inBoth = GroupCount{Shards: 1}, GroupCount{Meta: true}, GroupCount{Shards: 1, Meta: true}

func TestObstaclesToStop(t *testing.T) {
	f := expectObstacles(t, Progress.ObstaclesToStop)
	f(nil, "a", "b", "c")
	f(nil, "a", "b lagging", "c lagging")
	f(nil, "b", "c", "a silent")
	f(nil, "b", "c", "a behind stalled")
	f(nil, "a", "b full", "c corrupt")
	f(nil, "a exhausted unflushed", "b", "c")
	for state, cause := range map[string]Cause{
		"silent": NodeUnreachable, "dying": NodeUnheard, "unheard": NodeUnheard, "stalled": NodeDiskFailed,
		"hung":      NodeHung,
		"exhausted": NodeDiskExhausted, "unflushed": NodeCannotFlush,
	} {
		f(Obstacles{on("b", cause): inBoth}, "a", "b "+state, "c")
	}
	for _, state := range []string{"behind", "outdated", "opening", "learner"} {
		f(Obstacles{on("c", NodeBehind): inShard}, "a", "b", "c "+state)
	}
	cut := Obstacle{Cause: LinkCut, Node: NodeID{text: "b"}, Peer: NodeID{text: "c"}}
	f(Obstacles{cut: inBoth}, "a", "b cut:c", "c cut:b")
	f(nil, "c", "a cut:b", "b cut:a")

	f(nil, "a", "b", "c", "d empty silent")
	f(Obstacles{on("b", NodeUnreachable): inMeta}, "a", "b empty silent", "c", "d")
	f(nil, "a", "b", "c", "d silent", "e")
	f(Obstacles{on("c", NodeBehind): inShard, on("d", NodeUnreachable): inShard}, "a", "b", "c behind", "d silent", "e")

	f(nil, "a", "b", "c departing", "d learner")
	f(nil, "a", "b", "c departing", "d")
	f(Obstacles{on("c", NodeBehind): inShard}, "a", "b", "c departing behind", "d learner")
	f(Obstacles{on("d", NodeBehind): inShard}, "a", "b", "c departing", "d behind")

	f(nil, "a")
	f(nil, "a", "b silent")
	f(Obstacles{on("b", NodeUnreachable): inMeta}, "a", "b empty silent", "c empty")

	leaderless := expectObstacles(t, func(p Progress, node NodeID) Obstacles {
		p.Now.Shards[0].Leader = NodeID{}
		p.Now.Meta.Leader = NodeID{}
		return p.ObstaclesToStop(node)
	})
	leaderless(Obstacles{{Cause: NoLeader}: inBoth}, "a", "b", "c")
}

func TestObstaclesToEmpty(t *testing.T) {
	f := expectObstacles(t, Progress.ObstaclesToEmpty)
	f(nil, "a", "b", "c")
	f(nil, "b", "c", "a silent exhausted corrupt")
	f(nil, "a", "b", "c", "d empty corrupt")
	f(nil, "b corrupt", "c empty", "a empty")
	f(Obstacles{on("b", NodeUnreachable): inBoth}, "a", "b silent", "c")
	f(Obstacles{on("c", NodeBehind): inShard}, "a", "b", "c learner")
	f(Obstacles{on("b", NodeCorrupt): {}}, "a", "b corrupt", "c")
	f(Obstacles{{Cause: NoSpareReplica}: inBoth}, "a")
	f(Obstacles{{Cause: NoSpareReplica}: inBoth}, "a", "b")
	f(Obstacles{{Cause: NoSpareReplica}: inShard}, "a", "b empty", "c empty")
}

func TestObstaclesToCatchUp(t *testing.T) {
	f := expectObstacles(t, Progress.ObstaclesToCatchUp)
	for _, description := range []string{"a", "a lagging", "a empty", "a departing behind"} {
		f(nil, "b", "c silent", description)
	}
	f(Obstacles{on("a", NodeUnheard): {}}, "b", "c silent", "a dying")
	f(Obstacles{on("a", NodeBehind): inShard}, "b", "c silent", "a behind")
	f(Obstacles{on("a", NodeBehind): inShard}, "b", "c silent", "a learner")
}
