package duckdb_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// TestSnapshotForAnIncrement reads a head that seals have emptied, without the sealed files.
func TestSnapshotForAnIncrement(t *testing.T) {
	t.Parallel()
	const samples = 400_000
	s := &sealedShard{T: t, node: newNode(t, duckdb.Options{SealBytes: 4 << 20})}
	s.start()
	for day, count := range []int{samples, samples, samples, daySamples} {
		appendNoise(t, s.Store, "cpu", int64(day), count)
		s.flush()
	}
	s.compact()
	made, err := s.MakeSnapshot(t.Context(), 0)
	must(t, err)
	omit := shard.SealedSet{}
	for _, f := range made.Sealed {
		omit[f.SHA256] = true
	}
	request, err := s.OmitSealed(made.Manifest, omit)
	must(t, err)
	data, err := s.OpenSnapshot(t.Context(), 0, request)
	must(t, err)
	head, err := io.ReadAll(data)
	must(t, errors.Join(err, data.Close()))
	if len(omit) == 0 || sha256.Sum256(head) != made.SHA256 {
		t.Fatalf("got %d bytes without %d sealed files, want the head's %d", len(head), len(omit), made.Bytes)
	}
	if filled := len(head) - bytes.Count(head, []byte{0}); len(head) < 8<<20 || filled > len(head)/2 {
		t.Errorf("%d of %d bytes are not zero, want a large head with cleared blocks", filled, len(head))
	}
}
