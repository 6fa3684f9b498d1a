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

func TestCauseIsToldBeforeTheFirstShard(t *testing.T) {
	var to bytes.Buffer
	w := NewWriter(&to)
	if err := w.Begin(); err != nil || to.Len() > 0 {
		t.Fatalf("Begin=%v after %d bytes, want none", err, to.Len())
	}
	w.Abort(fault.New(fault.DiskFull, "disk_full", "no room"))
	if _, err := Open(bytes.NewReader(to.Bytes())); err == nil || fault.From(err).Code() != "disk_full" {
		t.Errorf("Open=%v, want the cause", err)
	}
}
