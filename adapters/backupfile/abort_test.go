package backupfile

import (
	"bytes"
	"crypto/sha256"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestAbortNamesTheCause(t *testing.T) {
	var file bytes.Buffer
	w := NewWriter(&file)
	if w.Abort(archive.ErrRewound); file.Len() > 0 {
		t.Fatal("Abort has begun the stream, which prevents an error response")
	}
	s := outbound.BackupShard{Bytes: 1, SHA256: sha256.Sum256([]byte("x"))}
	if err := w.WriteShard(s, strings.NewReader("x")); err != nil {
		t.Fatal(err)
	}
	w.Abort(archive.ErrRewound)
	_, _, err := Check(&file, func(shard.ID, int64) {})
	if err == nil || fault.From(err).Code() != "archive_reopened" {
		t.Errorf("Check=%v, want archive_reopened", err)
	}
}

func TestAbortInsideAShardNamesTheCause(t *testing.T) {
	f := func(data io.Reader, want string) {
		t.Helper()
		var file bytes.Buffer
		w := NewWriter(&file)
		w.Abort(w.WriteShard(outbound.BackupShard{Bytes: 200_001}, io.MultiReader(strings.NewReader("x"), data)))
		_, errOpen := Open(bytes.NewReader(file.Bytes()))
		_, _, errCheck := Check(&file, func(shard.ID, int64) {})
		for _, err := range []error{errOpen, errCheck} {
			if err == nil || fault.From(err).Code() != want {
				t.Errorf("err=%v, want %s", err, want)
			}
		}
	}
	f(iotest.ErrReader(fault.New(fault.Unavailable, "unreachable", "the node is down")), "unreachable")
	f(bytes.NewReader(make([]byte, 200_000)), "snapshot_damaged")
}
