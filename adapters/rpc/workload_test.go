package rpc_test

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

func TestReadsKeepTheirWorkload(t *testing.T) {
	t.Parallel()
	r := newRemote(t)
	client := r.peers(t).Client(r.id)
	read := consistency.Read{Shards: []shard.ID{0}}
	samples, err := rawdata.NewQuery(rawdata.Selector{Metric: testQuery(t).Metric()})
	if err != nil {
		t.Fatal(err)
	}
	for sent, want := range map[workload.Class]workload.Class{
		workload.Clients: workload.Clients, workload.Rules: workload.Rules, workload.State: workload.State,
		200: workload.Clients,
	} {
		hasClass := gomock.Cond(func(ctx context.Context) bool { return workload.Of(ctx) == want })
		r.EXPECT().Read(hasClass, gomock.Any(), gomock.AssignableToTypeOf(reads.Partials{}))
		r.EXPECT().
			Read(hasClass, gomock.Any(), gomock.AssignableToTypeOf(reads.Samples{})).
			Return(rawdata.Result{nil}, nil)
		ctx := workload.With(t.Context(), sent)
		if _, err := outbound.Read(ctx, client, reads.InShards(read), reads.Partials{Query: testQuery(t)}); err != nil {
			t.Errorf("partials of class %d: %v", sent, err)
		}
		if _, err := outbound.Read(ctx, client, reads.InShards(read), reads.Samples{Query: samples}); err != nil {
			t.Errorf("samples of class %d: %v", sent, err)
		}
	}
}
