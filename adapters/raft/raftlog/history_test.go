package raftlog_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestHistoryLastsAsLongAsItsReplica(t *testing.T) {
	t.Parallel()
	o := options(t, newFS(t))
	f := func(want shard.History, writes ...multiraft.LogWrite) {
		t.Helper()
		for range 2 { // before and after a restart
			store, err := raftlog.Open(o)
			if err != nil {
				t.Fatal(err)
			}
			errWrite := store.Write(writes)
			state, err := store.Load(0)
			if err = errors.Join(errWrite, err, store.Close()); err != nil || !slices.Equal(state.History, want) {
				t.Fatalf("History=%v, %v, want %v", state.History, err, want)
			}
			writes = nil
		}
	}
	history, identity := shard.History{{Index: 3, Term: 1}, {Index: 4, Term: 2}}, &multiraft.LogIdentity{ReplicaID: 1}
	f(history, multiraft.LogWrite{Create: identity, Reset: &history[1], History: history})
	f(history, multiraft.LogWrite{Reset: &multiraft.LogPoint{Index: 9, Term: 2}})
	f(nil, multiraft.LogWrite{Destroy: true}, multiraft.LogWrite{Create: identity})
}
