package meta_test

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

func nodeID(t *testing.T, text string) cluster.NodeID {
	t.Helper()
	id, err := cluster.NewNodeID(text)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func node(t *testing.T, id string, role cluster.Role) cluster.Node {
	t.Helper()
	n, err := cluster.NewNode(nodeID(t, id), role, "127.0.0.1:8080", 7)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// state returns the state of a new cluster of one node with two shards.
func state(t *testing.T) *cluster.State {
	t.Helper()
	m, err := shard.NewMap(2, 2)
	if err != nil {
		t.Fatal(err)
	}
	s, err := cluster.NewState(cluster.Blueprint{ClusterID: "c1", Shards: m, ReplicationFactor: 3},
		[]cluster.Node{node(t, "node-1", cluster.Embedded)}, 1)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func encode(t *testing.T, s *cluster.State) []byte {
	t.Helper()
	data, err := meta.EncodeState(s)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// policy keeps samples for 30 days, but debug_* for 7 days and keep_* forever.
func policy() metric.RetentionPolicy {
	return metric.RetentionPolicy{Default: 720 * time.Hour, Rules: []metric.RetentionRule{
		{Pattern: "debug_*", Keep: 168 * time.Hour}, {Pattern: "keep_*"},
	}}
}

func TestStateKeepsItsEncoding(t *testing.T) {
	s := state(t)
	err := errors.Join(s.SetRetention(policy()), s.SetFormatLevel(2), s.BeginKeyChange(cluster.SharedKey{1}))
	err = errors.Join(err, s.EndKeyChange(s.Keys().Epoch), s.BeginKeyChange(cluster.SharedKey{2}))
	// A replica moves from a node that is being removed.
	err = errors.Join(err, s.AddNode(node(t, "node-2", cluster.Worker).WithKey(cluster.NodeKey{3})),
		s.SetDraining(nodeID(t, "node-1"), true))
	move := cluster.Move{
		Group: cluster.ShardGroup(0), From: nodeID(t, "node-1"), To: nodeID(t, "node-2"), Epoch: s.Shard(0).Epoch,
	}
	if err = errors.Join(err, s.Apply(move)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"b", "a"} {
		if err := s.PutConfigObject(cluster.ConfigObject{
			Kind: "note", Name: name, Content: []byte{0x1f, 0x8b},
		}); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join("testdata", "state.json")
	encoded := append(encode(t, s), '\n')
	if *rewrite {
		if err := os.WriteFile(path, encoded, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(path)
	if err != nil || !bytes.Equal(encoded, golden) {
		t.Fatalf("%v: encoded as %s\nwant %s", err, encoded, golden)
	}
	decoded, err := meta.DecodeState(golden)
	if err != nil || !reflect.DeepEqual(decoded, s) {
		t.Fatalf("decoded as %+v, %v\nwant %+v", decoded, err, s)
	}
}

// TestDecodeStateReadsOlderFormats reads what release 301cb36 wrote, without and with a retention, and what 03c388b
// wrote after the key had been changed.
func TestDecodeStateReadsOlderFormats(t *testing.T) {
	for file, c := range map[string]struct {
		keep  string
		level cluster.FormatLevel
		key   byte // the first of the key in the state
	}{
		"state-1.json": {level: 1}, "state-2.json": {"30d,debug_*=7d,keep_*=0", 1, 0},
		"state-3.json": {"0,old_*=7300d", 2, 0x8c},
	} {
		want, err := metric.ParseRetentionPolicy("RETENTION", c.keep)
		if err != nil {
			t.Fatal(err)
		}
		old, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := meta.DecodeState(old)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		again, err := meta.DecodeState(encode(t, decoded))
		if err != nil || !reflect.DeepEqual(again, decoded) || !again.Retention().Equal(want) {
			t.Errorf("%s: encoded and decoded as %+v, %v\nwant %+v with retention %v", file, again, err, decoded, want)
		}
		if level, keys := decoded.FormatLevel(), decoded.Keys(); level != c.level || keys.Current[0] != c.key {
			t.Errorf("%s: format level %d and keys %x, want %d and one that begins with %x",
				file, level, keys, c.level, c.key)
		}
	}
}

func TestDecodeStateRejectsCorruption(t *testing.T) {
	s := state(t)
	if err := s.SetRetention(policy()); err != nil {
		t.Fatal(err)
	}
	valid := string(encode(t, s))
	for _, c := range []struct{ name, old, corrupt, code string }{
		{"another format", `"format":3`, `"format":4`, "unknown_format"},
		{"another shard map", `"shard_map_version":2`, `"shard_map_version":3`, "unknown_format"},
		{"no JSON", `{`, ``, "invalid_cluster_state"},
		{"no shards", `"shards":2`, `"shards":0`, "invalid_cluster_state"},
		{"an invalid node id", `"node":"node-1"`, `"node":"no de"`, "invalid_cluster_state"},
		{"an unknown node", `"node":"node-1"`, `"node":"node-2"`, "invalid_cluster_state"},
		{"an invalid role", `"role":"embedded"`, `"role":"king"`, "invalid_cluster_state"},
		{"no incarnation", `"incarnation":7`, `"incarnation":0`, "invalid_cluster_state"},
		{"negative hours", `"default_hours":720`, `"default_hours":-1`, "invalid_cluster_state"},
		{"too many hours", `"default_hours":720`, `"default_hours":1000000000000`, "invalid_cluster_state"},
	} {
		corrupt := strings.Replace(valid, c.old, c.corrupt, 1)
		if corrupt == valid {
			t.Fatalf("%s: the state does not contain %s", c.name, c.old)
		}
		if _, err := meta.DecodeState([]byte(corrupt)); fault.KindOf(err) != fault.Corrupt ||
			fault.From(err).Code() != c.code {
			t.Errorf("%s: %v, want %s", c.name, err, c.code)
		}
	}
}

func TestCommandsKeepTheirEncoding(t *testing.T) {
	a, b := nodeID(t, "node-1"), nodeID(t, "node-2")
	joining, retention := node(t, "node-1", cluster.Worker).WithDraining(true), policy()
	for _, c := range []struct {
		command meta.Command
		encoded string
	}{
		{meta.Command{
			Join: &joining,
		}, `{"format":1,"join":{"id":"node-1","role":"worker","address":"127.0.0.1:8080","incarnation":7,"draining":true}}`},
		{meta.Command{
			Drain: &meta.DrainCommand{Node: a, Draining: true},
		}, `{"format":1,"drain":{"node":"node-1","draining":true}}`},
		{meta.Command{Drain: &meta.DrainCommand{Node: a}}, `{"format":1,"drain":{"node":"node-1","draining":false}}`},
		{meta.Command{Remove: a}, `{"format":1,"remove":"node-1"}`},
		{meta.Command{
			Move: &cluster.Move{Group: cluster.MetaGroup(), To: b, Epoch: 4},
		}, `{"format":1,"move":{"group":{"meta":true,"shard":0},"to":"node-2","epoch":4}}`},
		{meta.Command{
			Move: &cluster.Move{Group: cluster.ShardGroup(3), From: a, To: b, Epoch: 5},
		}, `{"format":1,"move":{"group":{"shard":3},"from":"node-1","to":"node-2","epoch":5}}`},
		{meta.Command{Move: &cluster.Move{
			From: a, Epoch: 5,
		}}, `{"format":1,"move":{"group":{"shard":0},"from":"node-1","epoch":5}}`},
		{meta.Command{
			Settle: &meta.SettleCommand{Group: cluster.ShardGroup(3), Epoch: 6},
		}, `{"format":1,"settle":{"group":{"shard":3},"epoch":6}}`},
		{meta.Command{
			Retention: &retention,
		}, `{"format":1,"retention":{"default_hours":720,"rules":[{"metric":"debug_*","hours":168},{"metric":"keep_*"}]}}`},
		{meta.Command{Retention: &metric.RetentionPolicy{}}, `{"format":1,"retention":{}}`},
		{meta.Command{
			NextKey: cluster.SharedKey{1},
		}, `{"format":1,"next_key":"AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}`},
		{meta.Command{KeyChanged: 7}, `{"format":1,"key_changed":7}`},
		{meta.Command{FormatLevel: 2}, `{"format":1,"format_level":2}`},
	} {
		encoded, err := meta.EncodeCommand(c.command)
		if err != nil || string(encoded) != c.encoded {
			t.Errorf("encoded as %s, %v\nwant %s", encoded, err, c.encoded)
		}
		decoded, err := meta.DecodeCommand([]byte(c.encoded))
		if err != nil || !reflect.DeepEqual(decoded, c.command) {
			t.Errorf("%s decoded as %+v, %v", c.encoded, decoded, err)
		}
	}
	for _, invalid := range []string{
		`junk`, `{"format":2}`, `{"format":1,"remove":"no de"}`, `{"format":1,"join":{"id":"a"}}`,
		`{"format":1,"retention":{"default_hours":-1}}`,
	} {
		if c, err := meta.DecodeCommand([]byte(invalid)); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%s decoded as %+v, %v", invalid, c, err)
		}
	}
}
