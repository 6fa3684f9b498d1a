package ingest_test

import (
	"context"
	"math/rand/v2"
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
