package ingest_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestGatewayOutlivesARevertedShard has a shard forget a session, and give its id to another gateway.
func TestGatewayOutlivesARevertedShard(t *testing.T) {
	for name, c := range map[string]struct {
		before, after int // the writes of the first and of the second gateway, until both write in turn
		keyed         bool
	}{
		"equal sequences":            {before: 2, after: 2},
		"equal sequences, with keys": {before: 2, after: 2, keyed: true},
		"the first is ahead":         {before: 9, after: 1},
		"the first is behind":        {before: 1, after: 9},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, 1)
				o := n.options()
				o.Proposer = proposer{n, func(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
					return n.options().Proposer.Propose(ctx, id, data)
				}}
				first, batch, writes := ingest.New(o), observations(t, 2), 0
				write := func(r *ingest.Recorder, count int) {
					for range count {
						writes++
						req := inbound.RecordRequest{Observations: batch}
						if c.keyed {
							req.Idempotency = &inbound.Idempotency{Key: strconv.Itoa(writes)}
						}
						if _, err := r.Record(t.Context(), req); err != nil {
							t.Fatalf("write %d: %v", writes, err)
						}
					}
				}
				write(first, c.before)
				n = newNode(t, 1)
				write(n.recorder, c.after)
				for range 3 {
					write(first, 1)
					write(n.recorder, 1)
				}
				n.wantSamples(t, batch, writes-c.before)
			})
		})
	}
}

// TestWriteInDoubtOutlivesARevertedShard loses a proposal while its shard is reverted. Before the retry, another
// gateway registers and writes under the same sequence.
func TestWriteInDoubtOutlivesARevertedShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, reverted := newNode(t, 1), newNode(t, 1)
		req := inbound.RecordRequest{Observations: observations(t, 2)}
		o := reverted.options()
		o.Entropy = rand.NewPCG(1, 1)
		if _, err := ingest.New(o).Record(t.Context(), req); err != nil {
			t.Fatal(err)
		}

		o.Entropy = rand.NewPCG(2, 2)
		o.Proposer = proposer{n, func(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
			if kindOf(data) == command.Write && n != reverted {
				n = reverted
				return nil, outbound.ErrAmbiguous
			}
			return n.options().Proposer.Propose(ctx, id, data)
		}}
		survivor := ingest.New(o)
		if _, err := survivor.Record(t.Context(), req); err == nil || fault.From(err).Code() != "outcome_unknown" {
			t.Fatalf("a write that was not stored ended with %v", err)
		}
		if _, err := survivor.Record(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		reverted.wantSamples(t, req.Observations, 2)
	})
}

// TestDelayedWriteHasNoNumbersOfAnotherHistory reverts a shard after a write has looked its series numbers up.
func TestDelayedWriteHasNoNumbersOfAnotherHistory(t *testing.T) {
	for name, c := range map[string]struct {
		at  command.Kind
		err error
	}{
		"no leader for the write":   {command.Write, outbound.ErrNotProposed},
		"no leader for the session": {command.Register, outbound.ErrNotProposed},
		"the session is lost":       {command.Write, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, reverted, batch := newNode(t, 1), newNode(t, 1), observations(t, 2)
				record := func(r *ingest.Recorder, i int) {
					req := inbound.RecordRequest{Observations: batch[i : i+1]}
					if _, err := r.Record(t.Context(), req); err != nil {
						t.Fatal(err)
					}
				}
				record(n.recorder, 0)
				record(reverted.recorder, 1) // Another series gets the number 1.
				reverted.mu.columns = func(stored outbound.Columns) {
					if slices.Contains(stored.Numbers, 1) {
						t.Errorf("stored under the other series' number: %+v", stored)
					}
				}
				o := n.options()
				o.Series = n
				o.Proposer = proposer{n, func(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
					if kindOf(data) == c.at && n != reverted {
						n = reverted
						if c.err != nil {
							return nil, c.err
						}
					}
					return n.Propose(ctx, id, data)
				}}
				record(ingest.New(o), 0)
				reverted.wantSamples(t, batch, 1)
			})
		})
	}
}

// divergedReplica is a node whose replica of one shard does not share its leader's history.
type divergedReplica struct {
	*node

	diverged shard.ID
}

func (d divergedReplica) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	return outbound.ShardStatus{Shard: id, Leader: id != d.diverged, Term: 1}, true
}

// TestLostWriteIsStoredWhenSentAgain has a key recorded only by the replica that a reverted quorum has left behind.
func TestLostWriteIsStoredWhenSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, reverted := newNode(t, 8), newNode(t, 8)
		req, survivor := keyed("k", 1, observations(t, 1)...), divergedReplica{node: n}
		n.onPropose(func(_ context.Context, id shard.ID, _ []byte, _ bool) error {
			survivor.diverged = id
			return nil
		})
		if _, err := n.recorder.Record(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		reverted.Registrar = ingest.NewRegistrar(survivor, n.machine)
		for range 2 {
			if _, err := reverted.recorder.Record(t.Context(), req); err != nil {
				t.Fatal(err)
			}
			reverted.wantSamples(t, req.Observations, 1)
		}
	})
}

func TestKeyExpiresWhileItsWriteIsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, 1)
		lose := times(1, command.Write, true, outbound.ErrAmbiguous)
		o := n.options()
		o.Proposer = proposer{n, func(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
			if err := lose(ctx, id, data, true); err != nil {
				return nil, err
			}
			return withVerdict(n, command.Write, command.KeyExpired).Propose(ctx, id, data)
		}}
		req := inbound.RecordRequest{Observations: observations(t, 2), Idempotency: &inbound.Idempotency{Key: "k"}}
		_, err := ingest.New(o).Record(t.Context(), req)
		wantFault(t, err, fault.Conflict, "idempotency_key_expired")
	})
}
