package lead_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// archive is three nodes that hold the shards and give scripted responses.
type archive struct {
	outbound.Proposer
	state *cluster.State
	mu    sync.Mutex
	marks []uint64 // proposed, in order
	// propose handles a mark, digest a request for a digest, and flush a flush of the named node.
	propose func(id shard.ID) error
	digest  func(ctx context.Context, node string, id shard.ID, attempt int) (string, error)
	flush   func(node string) error
	days    map[string][]outbound.DayDigest // by node; the others have too many
	calls   map[string]int                  // of each node and shard
	numbers atomic.Uint64
}

func newArchive(t *testing.T, shards int) (*archive, *lead.Verifier) {
	t.Helper()
	m, err := shard.NewMap(shards, shards)
	if err != nil {
		t.Fatal(err)
	}
	var nodes []cluster.Node
	for i, name := range []string{"a", "b", "c"} {
		n, err := cluster.NewNode(states.ID(t, name), cluster.Worker, name+":1", cluster.Incarnation(i+1))
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	a := &archive{calls: map[string]int{}}
	if a.state, err = cluster.NewState(cluster.Blueprint{ClusterID: "c", Shards: m, ReplicationFactor: 3}, nodes,
		1); err != nil {
		t.Fatal(err)
	}
	a.propose = func(shard.ID) error { return nil }
	a.digest = func(context.Context, string, shard.ID, int) (string, error) { return "same", nil }
	a.flush = func(string) error { return nil }
	return a, lead.NewVerifier(lead.VerifierConfig{
		Self: states.ID(t, "a"), View: states.View(func() *cluster.State { return a.state }),
		Proposer: a, Peers: a, Entropy: a, Clock: a, Timer: a,
	})
}

func (a *archive) Uint64() uint64 { return a.numbers.Add(1) }

func (a *archive) Now() time.Time                         { return time.Now() }
func (a *archive) Monotonic() time.Duration               { return 0 }
func (a *archive) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (a *archive) Propose(_ context.Context, id shard.ID, data []byte) ([]byte, error) {
	h, body, err := command.DecodeHeader(data)
	if err != nil || h.Kind != command.Mark {
		return nil, fault.New(fault.Invalid, "not_a_mark", "not a mark")
	}
	a.mu.Lock()
	a.marks = append(a.marks, command.DecodeMark(body))
	a.mu.Unlock()
	return command.AppendOutcome(nil, command.Outcome{Verdict: command.Applied}), a.propose(id)
}

func (a *archive) At(id cluster.NodeID) outbound.Node {
	return archiveNode{archive: a, name: id.String()}
}

func (a *archive) respond(ctx context.Context, node string, id shard.ID, mark uint64) (outbound.ReplicaDigest, error) {
	a.mu.Lock()
	key := node + id.String()
	a.calls[key]++
	attempt, known := a.calls[key], slices.Contains(a.marks, mark)
	a.mu.Unlock()
	if !known {
		return outbound.ReplicaDigest{}, errors.New("a mark that nobody proposed")
	}
	digest, err := a.digest(ctx, node, id, attempt)
	if err != nil {
		return outbound.ReplicaDigest{}, err
	}
	return outbound.ReplicaDigest{Index: 7, Digest: []byte(digest)}, nil
}

// archiveNode is one of the three nodes.
type archiveNode struct {
	outbound.Node
	archive *archive
	name    string
}

func (n archiveNode) Flush(context.Context) error { return n.archive.flush(n.name) }

func (n archiveNode) DigestAt(
	ctx context.Context, id shard.ID, mark uint64,
) (outbound.ReplicaDigest, error) {
	digest, err := n.archive.respond(ctx, n.name, id, mark)
	days, listed := n.archive.days[n.name]
	digest.Days, digest.DaysOmitted = days, !listed
	return digest, err
}

func verified(t *testing.T, i *lead.Verifier, result inbound.VerificationResult) inbound.Verification {
	t.Helper()
	v, err := i.Verify(t.Context())
	if err != nil || v.Result != result || len(v.Shards) != 2 {
		t.Fatalf("%+v, %v; want %s", v, err, result)
	}
	return v
}

func of(s inbound.ShardVerification, node string) inbound.ReplicaVerification {
	i := slices.IndexFunc(s.Replicas, func(r inbound.ReplicaVerification) bool { return r.Node.String() == node })
	return s.Replicas[i]
}

func TestEqualReplicas(t *testing.T) {
	a, i := newArchive(t, 2)
	v := verified(t, i, inbound.ReplicasEqual)
	for id, s := range v.Shards {
		if s.Shard != shard.ID(id) || s.Index != 7 || s.Result != inbound.ReplicasEqual || len(s.Replicas) != 3 ||
			string(of(s, "c").Digest) != "same" {
			t.Errorf("shard %+v", s)
		}
	}
	if len(a.marks) != 2 {
		t.Errorf("%d marks for two shards", len(a.marks))
	}
}

func TestReplicasThatDifferAreNamed(t *testing.T) {
	a, i := newArchive(t, 2)
	a.digest = func(_ context.Context, node string, id shard.ID, _ int) (string, error) {
		if node == "c" && id == 1 {
			return "other", nil
		}
		return "same", nil
	}
	v := verified(t, i, inbound.ReplicasDifferent)
	if v.Shards[0].Result != inbound.ReplicasEqual || v.Shards[1].Result != inbound.ReplicasDifferent ||
		string(of(v.Shards[1], "c").Digest) != "other" {
		t.Errorf("shards %+v", v.Shards)
	}
}

func TestDaysThatDifferAreNamed(t *testing.T) {
	a, i := newArchive(t, 2)
	a.digest = func(_ context.Context, node string, _ shard.ID, _ int) (string, error) { return node, nil }
	f := func(want string) {
		t.Helper()
		if got := fmt.Sprint(verified(t, i, inbound.ReplicasDifferent).Shards[0].Days); got != want {
			t.Errorf("the days are %s, want %s", got, want)
		}
	}
	whole := []outbound.DayDigest{{Day: 0, Sum: 5}, {Day: 1, Sum: 6}, {Day: 2, Sum: 7}}
	a.days = map[string][]outbound.DayDigest{
		"a": whole, "b": whole, "c": {{Day: 1, Sum: 6}, {Day: 2, Sum: 8}, {Day: 9, Sum: 7}},
	}
	f("[1970-01-01 1970-01-03 1970-01-10]")
	a.days["c"] = nil
	f("[1970-01-01 1970-01-02 1970-01-03]")
	delete(a.days, "c")
	f("[]")
}

func TestALostMarkIsSetAgain(t *testing.T) {
	a, i := newArchive(t, 2)
	a.digest = func(_ context.Context, node string, _ shard.ID, attempt int) (string, error) {
		if node == "b" && attempt == 1 {
			return "", fault.New(fault.Unavailable, "mark_unknown", "restarted")
		}
		return "same", nil
	}
	verified(t, i, inbound.ReplicasEqual)
	if len(a.marks) != 4 {
		t.Errorf("%d marks, want two a shard", len(a.marks))
	}
}

func TestUnreachableReplicasAreNotEqual(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, i := newArchive(t, 2)
		a.digest = func(ctx context.Context, node string, _ shard.ID, _ int) (string, error) {
			switch node {
			case "b":
				return "", fault.New(fault.Corrupt, "file_corrupt", "the file is damaged")
			case "c": // slow
				<-ctx.Done()
				return "", context.Cause(ctx)
			}
			return "same", nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		v, err := i.Verify(ctx)
		if err != nil || v.Result != inbound.ReplicasIncomplete {
			t.Fatalf("%+v, %v", v, err)
		}
		for _, s := range v.Shards {
			if s.Index != 7 || of(s, "b").Failure != "the file is damaged" ||
				!strings.Contains(of(s, "c").Failure, "ran out of time") {
				t.Errorf("shard %+v", s)
			}
		}
	})
}

func TestMoreTimeCompletesAVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, i := newArchive(t, 8)
		a.digest = func(ctx context.Context, _ string, _ shard.ID, _ int) (string, error) {
			select {
			case <-time.After(10 * time.Minute):
				return "same", nil
			case <-ctx.Done():
				return "", context.Cause(ctx)
			}
		}
		f := func(timeout time.Duration, want inbound.VerificationResult) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			v, err := i.Verify(ctx)
			if err != nil || v.Result != want || v.TimedOut != (want == inbound.ReplicasIncomplete) {
				t.Errorf("within %v: %+v, %v, want %s", timeout, v, err, want)
			}
		}
		f(15*time.Minute, inbound.ReplicasIncomplete)
		f(time.Hour, inbound.ReplicasEqual)
		a.digest = func(context.Context, string, shard.ID, int) (string, error) {
			return "", fault.New(fault.Unavailable, "node_unreachable", "down")
		}
		if v, err := i.Verify(t.Context()); err != nil || v.TimedOut {
			t.Errorf("with unreachable nodes: %+v, %v, want no timeout", v, err)
		}
	})
}

func TestAShardWithoutALeaderIsNotCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, i := newArchive(t, 2)
		a.propose = func(id shard.ID) error {
			if id == 0 {
				return outbound.ErrNotProposed
			}
			return nil
		}
		v := verified(t, i, inbound.ReplicasIncomplete)
		if s := v.Shards[0]; s.Result != inbound.ReplicasIncomplete || len(s.Replicas) != 3 ||
			!strings.HasPrefix(s.Replicas[0].Failure, "not compared") {
			t.Errorf("shard %+v", s)
		}
		if v.Shards[1].Result != inbound.ReplicasEqual {
			t.Errorf("shard %+v", v.Shards[1])
		}
		a.propose = func(shard.ID) error { return errors.New("disk on fire") }
		if s := verified(t, i,
			inbound.ReplicasIncomplete).Shards[1]; s.Replicas[0].Failure != "not compared: the node failed to respond" {
			t.Errorf("shard %+v", s)
		}
	})
}

func TestACanceledFlushBlamesNoNode(t *testing.T) {
	a, i := newArchive(t, 2)
	ctx, cancel := context.WithCancel(t.Context())
	a.flush = func(string) error {
		cancel()
		return fault.New(fault.Unavailable, "stopping", "the flush ended")
	}
	if err := i.Flush(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("err=%v, want that it was canceled", err)
	}
}

func TestFlushNamesTheNodesThatFailed(t *testing.T) {
	a, i := newArchive(t, 2)
	if err := i.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	down := fault.New(fault.Unavailable, "node_unreachable", "down")
	a.flush = func(node string) error {
		if node == "b" {
			return down
		}
		return nil
	}
	err := i.Flush(t.Context())
	wantCode(t, err, "not_flushed")
	if names, ok := fault.From(err).Details()[0].Value.([]string); !ok || !slices.Equal(names, []string{"b"}) ||
		!errors.Is(err, down) {
		t.Errorf("err=%v, %v", err, fault.From(err).Details())
	}
	a.flush = func(node string) error {
		if node == "b" {
			return fmt.Errorf("flush node b: %w", down)
		}
		return errors.New("disk on fire at /somewhere")
	}
	message := fault.From(i.Flush(t.Context())).Message()
	for _, want := range []string{"b (down)", "c (the node failed to respond)"} {
		if !strings.Contains(message, want) {
			t.Errorf("message %q, want %q in it", message, want)
		}
	}
	if strings.Contains(message, "fire") {
		t.Errorf("message %q reveals what is wrong inside a node", message)
	}
	a.state = nil
	wantCode(t, i.Flush(t.Context()), "not_adopted")
	_, err = i.Verify(t.Context())
	wantCode(t, err, "not_adopted")
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if err == nil || fault.From(err).Code() != code {
		t.Errorf("got %v, want %s", err, code)
	}
}
