package rpc_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func (r *remote) Outbox(_ context.Context, id shard.ID, wanted outbox.Range) (outbox.Page, error) {
	return outbox.Page{
		HasReplica: true, LogTime: 5, State: outbox.State{End: 9, Cursors: []outbox.Cursor{{Destination: uint64(id)}}},
		Records: []outbox.Record{{Range: wanted, LogTime: 4, Data: []byte("samples")}},
	}, nil
}

func TestOutboxOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	want, _ := r.Outbox(t.Context(), 3, outbox.Range{From: 1, Until: 2})
	got, err := r.peers(t).Client(r.id).Outbox(t.Context(), 3, outbox.Range{From: 1, Until: 2})
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("Outbox: %v (-want +got):\n%s", err, diff)
	}
}
