package commands

import (
	"slices"
	"strings"
	"testing"
)

// described returns a cluster with one shard, which has committed up to an index. Each description names a node, and
// how it differs from a healthy one with a replica. The first leads, and the first three are the meta group.
func described(commit uint64, descriptions ...string) *replicationResponse {
	c := &replicationResponse{Shards: []shardResponse{{}}}
	for i, description := range descriptions {
		words := strings.Fields(description)
		n := memberResponse{ID: words[0], State: "alive", Version: "v", LastHeardMillis: new(int64(900))}
		r := replicaResponse{Node: n.ID, Role: "voter", Term: 2, Commit: commit, Applied: new(commit)}
		for _, word := range words[1:] {
			switch word {
			case "silent":
				n.State = word
			case "dying":
				n.LastHeardMillis = new(int64(2500))
			case "unheard":
				n.Version = ""
			case "stalled":
				n.DiskFailed = true
			case "full":
				n.DiskFreeBytes, n.Problems = new(int64(400<<20)), map[string]string{"disk_full": "400MiB free"}
			case "exhausted":
				n.DiskFreeBytes = new(int64(428 << 10))
			case "unflushed":
				n.Problems = map[string]string{"flush_failed": "shard 0: no space"}
			case "lagging":
				r.Applied = new(commit - 20)
			case "behind":
				r.Applied = new(commit - 200)
			case "outdated":
				r.Term = 1
			case "opening":
				r.Applied = nil
			case "learner", "departing":
				r.Role = word
			default:
				n.CutFrom = append(n.CutFrom, strings.TrimPrefix(word, "cut:"))
			}
		}
		c.Nodes = append(c.Nodes, n)
		if !slices.Contains(words, "empty") {
			c.Shards[0].Replicas = append(c.Shards[0].Replicas, r)
		}
		if i < 3 {
			c.Meta.Members = append(c.Meta.Members, replicaResponse{Node: n.ID})
		}
	}
	c.Meta.Leader, c.Shards[0].Leader = c.Nodes[0].ID, c.Nodes[0].ID
	return c
}

// underLoad returns the progress of a cluster that commits 100 entries in a round.
func underLoad(descriptions ...string) progress {
	return progress{before: described(1000, descriptions...), now: described(1100, descriptions...)}
}

func TestObstaclesToStop(t *testing.T) {
	f := func(want string, descriptions ...string) {
		t.Helper()
		if got := underLoad(descriptions...).obstaclesToStop("a").String(); got != want {
			t.Errorf("%q: %q, want %q", descriptions, got, want)
		}
	}
	const both = " (1 shard and the meta group)"
	f("", "a", "b", "c")
	f("", "a", "b lagging", "c lagging")
	f("", "b", "c", "a silent")
	f("", "b", "c", "a behind stalled")
	f("b is unreachable"+both, "a", "b silent", "c")
	f("b has not reported"+both, "a", "b dying", "c")
	f("b has not reported"+both, "a", "b unheard", "c")
	f("the disk of b has failed"+both, "a", "b stalled", "c")
	f("", "a", "b full", "c")
	f("", "a exhausted unflushed", "b", "c")
	f("b has almost no disk space left"+both, "a", "b exhausted", "c")
	f("b cannot flush"+both, "a", "b unflushed", "c")
	for _, state := range []string{"behind", "outdated", "opening", "learner"} {
		f("c is catching up (1 shard)", "a", "b", "c "+state)
	}
	f("b and c cannot reach each other"+both, "a", "b cut:c", "c cut:b")
	f("", "c", "a cut:b", "b cut:a")

	f("", "a", "b", "c", "d empty silent")
	f("b is unreachable (the meta group)", "a", "b empty silent", "c", "d")
	f("", "a", "b", "c", "d silent", "e")
	f("c is catching up (1 shard); d is unreachable (1 shard)", "a", "b", "c behind", "d silent", "e")

	f("", "a", "b", "c departing", "d learner")
	f("", "a", "b", "c departing", "d")
	f("c is catching up (1 shard)", "a", "b", "c departing behind", "d learner")
	f("d is catching up (1 shard)", "a", "b", "c departing", "d behind")

	f("", "a")
	f("", "a", "b silent")
	f("b is unreachable (the meta group)", "a", "b empty silent", "c empty")

	leaderless := underLoad("a", "b", "c")
	leaderless.now.Shards[0].Leader, leaderless.now.Meta.Leader = "", ""
	if got, want := leaderless.obstaclesToStop("a").String(), "no leader is known"+both; got != want {
		t.Errorf("without leaders: %q, want %q", got, want)
	}
}

func TestObstaclesToCatchUp(t *testing.T) {
	for description, want := range map[string]string{
		"a": "", "a lagging": "", "a empty": "", "a departing behind": "", "a dying": "a has not reported",
		"a behind": "a is catching up (1 shard)", "a learner": "a is catching up (1 shard)",
	} {
		if got := underLoad("b", "c silent", description).obstaclesToCatchUp("a").String(); got != want {
			t.Errorf("%s: %q, want %q", description, got, want)
		}
	}
}

func TestNodeWait(t *testing.T) {
	t.Parallel()
	f := &fake{t: t, results: map[string]string{
		"GET /health": `503 {"node_id":"a"}`,
		"GET /cluster": `{"nodes":[{"id":"a","state":"silent"}],"meta":{"members":[{"node":"a"}]},
			"shards":[{"replicas":[{"node":"a"}]},{"replicas":[{"node":"a"}]}]}`,
	}}
	f.expect("node wait", 2, "--until")
	f.expect("node wait --until caught-up --timeout -1s", 2, "--timeout")
	f.expect("node wait b --until caught-up", 1, "no node b in the cluster; it has a", "GET /cluster")
	f.expect("node wait --until safe-to-stop", 0,
		"a can be stopped, but 2 shards and the meta group will pause until it is back, for lack of a spare replica",
		"GET /health", "GET /cluster", "GET /cluster")
	f.results["GET /cluster"] = `503 {"error":{"code":"starting","message":"a is starting"}}`
	f.expect("node wait a --until caught-up --timeout 0", 1, "not caught up after 0s: a is starting", "GET /cluster")
	f.results["GET /cluster"] = `403 {"error":{"code":"forbidden","message":"not allowed"}}`
	f.expect("node wait a --until caught-up", 1, "not allowed", "GET /cluster")
}
