package commands

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

func TestObstaclesInAResponse(t *testing.T) {
	const response = `{
		"nodes": [{"id":"a",%[1]s}, {"id":"b",%[1]s%[2]s}, {"id":"c",%[1]s}],
		"meta": {"leader":"a", "members":[{"node":"a"}, {"node":"b"}, {"node":"c"}]},
		"shards": [{"leader":"a", "replicas":[{"node":"a",%[3]s}, {"node":"b",%[3]s%[4]s}, {"node":"c",%[3]s}]}]}`
	// The arguments replace fields of the node b and of its replica.
	f := func(node, replica, want string) {
		t.Helper()
		text := fmt.Appendf(nil, response, `"state":"alive","version":"v","last_heard_ms":900`, node,
			`"role":"voter","term":2,"commit":9,"applied":9`, replica)
		var c replicationResponse
		if err := json.Unmarshal(text, &c); err != nil {
			t.Fatal(err)
		}
		p := cluster.Progress{Before: c.survey(), Now: c.survey(), Interval: waitRound}
		if got := describeObstacles(p.ObstaclesToEmpty(c.Nodes[0].ID)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	const both = " (1 shard and the meta group)"
	f("", "", "")
	f(`,"problems":{"disk_full":"x"},"disk_free_bytes":400000000`, "", "")
	f(`,"state":"silent"`, "", "b is unreachable"+both)
	for _, node := range []string{`,"version":""`, `,"last_heard_ms":null`, `,"last_heard_ms":2500`} {
		f(node, "", "b has not reported"+both)
	}
	f(`,"disk_failed":true`, "", "the disk of b has failed"+both)
	f(`,"disk_free_bytes":0`, "", "b has almost no disk space left"+both)
	f(`,"cut_from":["c"]`, "", "b and c cannot reach each other"+both)
	f(`,"problems":{"flush_failed":"x","replica_corrupt":"x"}`, "", "b cannot flush"+both+"; b has a corrupt replica")
	for _, replica := range []string{`,"applied":8`, `,"applied":null`, `,"term":1`, `,"role":"learner"`} {
		f("", replica, "b is catching up (1 shard)")
	}
	f("", `,"role":"departing"`, "there are fewer than three replicas (1 shard)")
}

func TestNodeWait(t *testing.T) {
	t.Parallel()
	f := &fake{t: t, results: map[string]string{
		"GET /health": `503 {"node_id":"a"}`,
		"GET /cluster": `{"nodes":[{"id":"a","state":"silent"}],"meta":{"leader":null,"members":[{"node":"a"}]},
			"shards":[{"replicas":[{"node":"a"}]},{"replicas":[{"node":"a"}]}]}`,
	}}
	f.expect("node wait", 2, "--until")
	f.expect("node wait --until caught-up --timeout -1s", 2, "--timeout")
	f.expect("node wait b --until caught-up", 1, "no node b in the cluster; it has a", "GET /cluster")
	f.expect("node wait --until safe-to-stop", 0,
		"a can be stopped, but 2 shards and the meta group will pause until it is back, for lack of a spare replica",
		"GET /health", "GET /cluster", "GET /cluster")
	f.expect("node wait a --until safe-to-empty --timeout 0", 1, "not safe to empty", "GET /cluster", "GET /cluster")
	f.results["GET /cluster"] = `503 {"error":{"code":"starting","message":"a is starting"}}`
	f.expect("node wait a --until caught-up --timeout 0", 1, "not caught up after 0s: a is starting", "GET /cluster")
	f.results["GET /cluster"] = `403 {"error":{"code":"forbidden","message":"not allowed"}}`
	f.expect("node wait a --until caught-up", 1, "not allowed", "GET /cluster")
}
