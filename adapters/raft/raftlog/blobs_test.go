package raftlog_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// TestFormatFollowsLevel checks that the store keeps the format of earlier releases until the level is raised.
func TestFormatFollowsLevel(t *testing.T) {
	t.Parallel()
	fs, level, m := newFS(t), cluster.LogBlobs.Level()-1, model{}
	o := options(t, fs)
	o.Features = &level
	for round, want := range []pebble.FormatMajorVersion{pebble.FormatTableFormatV6, pebble.FormatValueSeparation} {
		store, err := raftlog.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		if got, limit := store.RetentionLimit(1<<30), []uint64{128 << 20, 1 << 30}[round]; got != limit {
			t.Errorf("at level %d the store retains %d bytes, want %d", level, got, limit)
		}
		for i := range uint64(20) {
			w := multiraft.LogWrite{Entries: entriesOf(uint64(round)*200+i*10+1, 10, 1000)}
			if len(m) == 0 {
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
		// Opening flushes. At the first level, as for the copy of a stopped node's log, it keeps the format.
		stopped := raftlog.Options{Dir: o.Dir, FS: fs, Fatal: o.Fatal, Features: cluster.FormatLevel(1)}
		if store, err = raftlog.Open(stopped); err != nil {
			t.Fatal(err)
		}
		if d := differ(store, m); d != "" {
			t.Error(d)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		described, err := pebble.Peek(o.Dir, fs)
		if err != nil {
			t.Fatal(err)
		}
		blobs := slices.ContainsFunc(files(t, fs), func(name string) bool { return strings.HasSuffix(name, ".blob") })
		if got := described.FormatMajorVersion; got != want || blobs != level.Enabled(cluster.LogBlobs) {
			t.Errorf("level %d: format %v, blob files: %v, want format %v", level, got, blobs, want)
		}
		level++
	}
}
