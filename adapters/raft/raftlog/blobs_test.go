package raftlog_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

// TestEntriesMoveToBlobFiles opens a store again, which flushes it. TestStored in tests/releases opens stores of the
// format without such files.
func TestEntriesMoveToBlobFiles(t *testing.T) {
	t.Parallel()
	fs, m := newFS(t), model{}
	store := open(t, fs)
	for i := range uint64(20) {
		w := multiraft.LogWrite{Entries: entriesOf(i*10+1, 10, 1000)}
		if i == 0 {
			w.Create = &multiraft.LogIdentity{ReplicaID: 1}
		}
		m.write(w)
		if err := store.Write([]multiraft.LogWrite{w}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = open(t, fs)
	if d := differ(store, m); d != "" {
		t.Error(d)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	if names := files(
		t,
		fs,
	); !slices.ContainsFunc(
		names,
		func(n string) bool { return strings.HasSuffix(n, ".blob") },
	) {
		t.Errorf("no blob file is among %q", names)
	}
}
