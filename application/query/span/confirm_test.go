package span_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/tests/support/fences"
)

func TestARequestConfirmsAgainAtAnotherBoundary(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	var counter fences.Counter
	local := query.NewLocal(must(shard.NewMap(1, 1)), &counter, w.shard, query.NewResultMemory(1<<30, nil))
	q := span.New(span.Config{Shards: local, Peers: w, View: w, Leader: w})
	ctx := confirmed.Begin(t.Context())
	f := func(name string, target reads.Target, want int64) {
		t.Helper()
		must(q.Read(ctx, target, reads.Samples{Query: samplesSince(0)}))
		if got := counter.Take(); got != want {
			t.Errorf("%s: %d confirmations, want %d", name, got, want)
		}
	}
	stale := consistency.Read{Shards: onlyShard, Requirement: consistency.Of(consistency.None)}
	f("level none", reads.InShards(stale), 0)
	f("the first read", linearizable, 1)
	f("the second", linearizable, 0)
	w.dropped = 12
	w.drop(t.Context(), 12)
	f("one that starts over", linearizable, 1)
	w.dropped, w.known = 13, 13
	f("one after the state has changed", linearizable, 1)
}
