package raftlog_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

func TestBytes(t *testing.T) {
	t.Parallel()
	fs := newFS(t)
	store := open(t, fs)
	defer func() { _ = store.Close() }()
	create(t, store, 1)
	f := func(w multiraft.LogWrite, lo, hi, wantKB uint64) {
		t.Helper()
		if err := store.Write([]multiraft.LogWrite{w}); err != nil {
			t.Fatal(err)
		}
		for _, when := range []string{"after the write", "after a restart"} {
			if _, err := store.Load(0); err != nil {
				t.Fatal(err)
			}
			if got := store.Bytes(0, lo, hi) / 1000; got+80 < wantKB || got > wantKB+80 {
				t.Errorf("%s: Bytes(%d, %d)=%d kB, want about %d", when, lo, hi, got, wantKB)
			}
			if err := store.Close(); err != nil {
				t.Fatal(err)
			}
			store = open(t, fs)
		}
	}
	f(multiraft.LogWrite{Entries: entriesOf(1, 100, 10_000)}, 21, 61, 400)
	f(multiraft.LogWrite{Entries: entriesOf(51, 50, 2000)}, 1, 101, 600) // replaces the tail
	f(multiraft.LogWrite{Truncate: &multiraft.LogPoint{Index: 30, Term: 1}}, 31, 101, 300)
	f(multiraft.LogWrite{Reset: &multiraft.LogPoint{Index: 40, Term: 1}, Entries: entriesOf(41, 20, 10_000)},
		41, 61, 200)
}
