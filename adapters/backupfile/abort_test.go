package backupfile

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"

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
