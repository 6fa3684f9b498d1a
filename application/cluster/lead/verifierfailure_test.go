package lead_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// verifierMocks are the ports of a verifier on node a in a cluster of a, b and c. Each call that a test does not expect
// fails it.
type verifierMocks struct {
	proposer *outboundmock.MockProposer
	nodes    map[string]*outboundmock.MockNode
	entropy  *outboundmock.MockEntropy
}

// At implements outbound.Peers.
func (m verifierMocks) At(node cluster.NodeID) outbound.Node {
	return m.nodes[node.String()]
}

func mockedVerifier(t *testing.T, state *cluster.State) (*lead.Verifier, verifierMocks) {
	t.Helper()
	ctrl := gomock.NewController(t)
	m := verifierMocks{
		outboundmock.NewMockProposer(ctrl),
		map[string]*outboundmock.MockNode{},
		outboundmock.NewMockEntropy(ctrl),
	}
	for _, node := range []string{"a", "b", "c"} {
		m.nodes[node] = outboundmock.NewMockNode(ctrl)
	}
	return lead.NewVerifier(lead.VerifierConfig{
		Self: states.ID(t, "a"), View: meta.NewView(state), Proposer: m.proposer,
		Peers: m, Entropy: m.entropy, Clock: states.Clock{}, Timer: states.Clock{},
	}), m
}

func outcome(v command.Verdict) []byte {
	return command.AppendOutcome(nil, command.Outcome{Verdict: v})
}

// failures returns why the replicas of a shard were not compared, by node.
func failures(s inbound.ShardVerification) map[string]string {
	found := map[string]string{}
	for _, r := range s.Replicas {
		found[r.Node.String()] = r.Failure
	}
	return found
}

// TestMarksThatFail has the shard's log reject the mark: no digest is requested.
func TestMarksThatFail(t *testing.T) {
	for name, c := range map[string]struct {
		outcome []byte
		err     error
		failure string
	}{
		"a lasting error": {
			nil, fault.New(fault.DiskFull, "disk_full", "the disk is full"), "not compared: the disk is full",
		},
		"refused":             {outcome(command.SeriesLimit), nil, "not compared: the node failed to respond"},
		"an unreadable reply": {nil, nil, "not compared: the node failed to respond"},
	} {
		t.Run(name, func(t *testing.T) {
			v, m := mockedVerifier(t, states.New(t, "a", "b", "c"))
			m.entropy.EXPECT().Uint64().Return(1)
			m.proposer.EXPECT().Propose(gomock.Any(), shard.ID(0), command.EncodeMark(1)).Return(c.outcome, c.err)
			got, err := v.Verify(t.Context())
			if err != nil || got.Result != inbound.ReplicasIncomplete {
				t.Fatalf("Verify=%+v, %v, want an incomplete result", got, err)
			}
			for node, failure := range failures(got.Shards[0]) {
				if failure != c.failure {
					t.Errorf("node %s: %q, want %q", node, failure, c.failure)
				}
			}
		})
	}
}

// TestAnAmbiguousMarkIsProposedUnderAnotherNumber has the first proposal end without an outcome. Its mark may be in the
// log, so the digests must be those of the second.
func TestAnAmbiguousMarkIsProposedUnderAnotherNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, m := mockedVerifier(t, states.New(t, "a", "b", "c"))
		gomock.InOrder(
			m.entropy.EXPECT().Uint64().Return(1),
			m.proposer.EXPECT().Propose(gomock.Any(), shard.ID(0), command.EncodeMark(1)).
				Return(nil, outbound.ErrAmbiguous),
			m.entropy.EXPECT().Uint64().Return(2),
			m.proposer.EXPECT().Propose(gomock.Any(), shard.ID(0), command.EncodeMark(2)).
				Return(outcome(command.Applied), nil),
		)
		digest := outbound.ReplicaDigest{Index: 9, Digest: []byte("same")}
		for _, node := range m.nodes {
			node.EXPECT().DigestAt(gomock.Any(), shard.ID(0), uint64(2)).Return(digest, nil)
		}
		if got, err := v.Verify(t.Context()); err != nil || got.Result != inbound.ReplicasEqual ||
			got.Shards[0].Index != 9 {
			t.Errorf("Verify=%+v, %v, want equal replicas at the second mark", got, err)
		}
	})
}

// TestAReplicaThatLosesEveryMark restarts after each mark: the second is the last, and the others' digests stay.
func TestAReplicaThatLosesEveryMark(t *testing.T) {
	v, m := mockedVerifier(t, states.New(t, "a", "b", "c"))
	m.entropy.EXPECT().Uint64().Return(1).Times(2)
	m.proposer.EXPECT().Propose(gomock.Any(), gomock.Any(), gomock.Any()).Return(outcome(command.Applied), nil).Times(2)
	same := outbound.ReplicaDigest{Index: 9, Digest: []byte("same")}
	m.nodes["a"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).Return(same, nil).Times(2)
	m.nodes["b"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).Return(same, nil).Times(2)
	m.nodes["c"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).
		Return(outbound.ReplicaDigest{}, fault.New(fault.Unavailable, "mark_unknown", "restarted")).Times(2)
	got, err := v.Verify(t.Context())
	if err != nil || got.Result != inbound.ReplicasIncomplete {
		t.Fatalf("Verify=%+v, %v, want an incomplete result", got, err)
	}
	if f := failures(got.Shards[0]); f["a"] != "" || f["b"] != "" || f["c"] != "restarted" {
		t.Errorf("failures %v, want that of c only", f)
	}
}

// TestTimedOutNodeIsNotCalledAgain has node c never respond. Two shards are compared at a time, and each waits for it
// until the deadline; the third does not wait.
func TestTimedOutNodeIsNotCalledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newArchive(t, 3)
		v, m := mockedVerifier(t, a.state)
		m.entropy.EXPECT().Uint64().Return(1).Times(3)
		m.proposer.EXPECT().Propose(gomock.Any(), gomock.Any(), gomock.Any()).
			Return(outcome(command.Applied), nil).Times(3)
		m.nodes["a"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).
			Return(outbound.ReplicaDigest{}, nil).Times(3)
		m.nodes["b"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).
			Return(outbound.ReplicaDigest{}, nil).Times(3)
		m.nodes["c"].EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).Times(2).DoAndReturn(
			func(ctx context.Context, _ shard.ID, _ uint64) (outbound.ReplicaDigest, error) {
				<-ctx.Done()
				return outbound.ReplicaDigest{}, context.Cause(ctx)
			})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		got, err := v.Verify(ctx)
		if took := time.Since(began); err != nil || got.Result != inbound.ReplicasIncomplete || took != 30*time.Second {
			t.Fatalf("Verify=%+v, %v after %v; want an incomplete result after half of the time", got, err, took)
		}
		var reasons []string
		for _, s := range got.Shards {
			reasons = append(reasons, failures(s)["c"])
		}
		slices.Sort(reasons)
		if want := []string{
			"not compared: the verification ran out of time on another replica of the node", outOfTime, outOfTime,
		}; !slices.Equal(reasons, want) {
			t.Errorf("node c: %q, want %q", reasons, want)
		}
	})
}

const outOfTime = "the verification ran out of time before the digest was complete"

// TestLocalNodeIsCalledAgain has the node's own replicas take too long, for every shard.
func TestLocalNodeIsCalledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := newArchive(t, 3)
		a.digest = func(ctx context.Context, node string, _ shard.ID, _ int) (string, error) {
			if node == "a" {
				<-ctx.Done()
				return "", context.Cause(ctx)
			}
			return "same", nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got, err := v.Verify(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range got.Shards {
			if why := failures(s)["a"]; why != outOfTime {
				t.Errorf("shard %v: %q", s.Shard, why)
			}
		}
	})
}

// TestEveryNodeFlushesAlthoughOneFails has the node itself fail first.
func TestEveryNodeFlushesAlthoughOneFails(t *testing.T) {
	v, m := mockedVerifier(t, states.New(t, "a", "b", "c"))
	full := fault.New(fault.DiskFull, "disk_full", "the disk is full")
	m.nodes["a"].EXPECT().Flush(gomock.Any()).Return(full)
	m.nodes["b"].EXPECT().Flush(gomock.Any()).Return(nil)
	m.nodes["c"].EXPECT().Flush(gomock.Any()).Return(context.DeadlineExceeded)
	err := v.Flush(t.Context())
	wantCode(t, err, "not_flushed")
	if want := "nodes that did not flush: a (the disk is full), c (no response in time); " +
		"no sample is lost; fix the cause, and flush again"; fault.From(err).Message() != want || !errors.Is(err, full) {
		t.Errorf("Flush=%q, want %q", fault.From(err).Message(), want)
	}
}
