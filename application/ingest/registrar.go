package ingest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// catchUpMax bounds the wait for shards other than the registrar shard. One without a leader must not hold up the rest.
const catchUpMax = time.Second

// claimsMax bounds the claims of a generation. Two generations are kept, some seconds of writes at the highest rate: by
// then the replicas on this node have the keys.
const claimsMax = 1 << 17

// KeyFinder finds idempotency keys that were recorded in the shards of this node.
type KeyFinder interface {
	// FindKey returns KeyHeld with the record, KeyReused if the key was recorded with another digest, or the zero
	// Outcome if no shard here has it.
	FindKey(ctx context.Context, key command.KeyID, digest command.Digest) (command.Outcome, error)
}

// Registrar keeps requests with different bodies from using one
// Idempotency-Key where their samples belong to different shards, which cannot see each other's keys. The registrar of
// a key is the node that leads the key's registrar shard. It is safe for concurrent use.
type Registrar struct {
	replicas outbound.Replication
	keys     KeyFinder

	mu struct {
		sync.Mutex
		terms        map[shard.ID]uint64 // of registrar shards, in which this node has caught up
		newer, older map[command.KeyID]command.Digest
	}
}

// NewRegistrar returns the registrar of a node with these replicas, whose state machines have keys.
func NewRegistrar(replicas outbound.Replication, keys KeyFinder) *Registrar {
	r := &Registrar{replicas: replicas, keys: keys}
	r.mu.terms, r.mu.newer = map[shard.ID]uint64{}, map[command.KeyID]command.Digest{}
	return r
}

// Claim is that of outbound.Node.
func (r *Registrar) Claim(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
	claimed, err := command.DecodeClaim(data)
	if err != nil {
		//nolint:nilerr // the verdict reports it
		return command.AppendOutcome(nil, command.Outcome{Verdict: command.Malformed}), nil
	}
	status, here := r.replicas.Shard(id)
	if !here || !status.Leader {
		return nil, outbound.ErrNotProposed
	}
	if err := r.catchUp(ctx, id, status.Term); err != nil {
		return nil, err
	}
	outcome, err := r.claim(ctx, claimed)
	if err != nil {
		return nil, err
	}
	return command.AppendOutcome(nil, outcome), nil
}

// catchUp waits, once a term, until this node's replicas have what was acknowledged before. Of the registrar shard that
// is a must: commands of versions up to 3 recorded keys there.
func (r *Registrar) catchUp(ctx context.Context, id shard.ID, term uint64) error {
	r.mu.Lock()
	done := r.mu.terms[id] == term
	r.mu.Unlock()
	if done {
		return nil
	}
	var all []shard.ID
	for _, status := range r.replicas.Shards() {
		all = append(all, status.Shard)
	}
	bounded, cancel := context.WithTimeout(ctx, catchUpMax)
	defer cancel()
	if err := r.replicas.Fence(bounded, all); err != nil {
		if err := r.replicas.Fence(ctx, []shard.ID{id}); err != nil {
			return outbound.ErrNotProposed.WithCause(err)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.terms[id] = term
	return nil
}

// findKey ignores the record of a replica that may have diverged: its shard may have lost the samples. If it has not,
// it recognizes the key itself.
func (r *Registrar) findKey(ctx context.Context, key command.KeyID, digest command.Digest) (command.Outcome, error) {
	outcome, err := r.keys.FindKey(ctx, key, digest)
	if outcome.Verdict == command.KeyHeld {
		if status, _ := r.replicas.Shard(outcome.Home); !status.Leader && !status.SharesHistory {
			return command.Outcome{}, nil
		}
	}
	return outcome, err
}

// claim returns KeyHeld if the request was recorded before, KeyReused if another one has the key, else Applied.
func (r *Registrar) claim(ctx context.Context, c command.Claim) (command.Outcome, error) {
	outcome, err := r.findKey(ctx, c.Key, c.Digest)
	if err == nil && outcome.Verdict != command.KeyHeld && c.Also != (command.KeyID{}) {
		var other command.Outcome
		if other, err = r.findKey(ctx, c.Also, c.Digest); other.Verdict == command.KeyHeld {
			// else it may be another caller's
			outcome = other
		}
	}
	if err != nil {
		return command.Outcome{}, fmt.Errorf("claim a key: %w", err)
	}
	if outcome.Verdict != 0 {
		return outcome, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	first, claimed := r.mu.newer[c.Key]
	if !claimed {
		first, claimed = r.mu.older[c.Key]
	}
	if claimed && first != c.Digest {
		return command.Outcome{Verdict: command.KeyReused}, nil
	}
	if len(r.mu.newer) >= claimsMax {
		r.mu.newer, r.mu.older = make(map[command.KeyID]command.Digest, claimsMax), r.mu.newer
	}
	r.mu.newer[c.Key] = c.Digest
	return command.Outcome{Verdict: command.Applied}, nil
}
