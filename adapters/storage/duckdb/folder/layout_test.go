package folder

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
)

func TestPointer(t *testing.T) {
	const golden = "raftmetrics shard pointer v1 generation 42 59adb1c9c6ea701c\n"
	if got := string(encodePointer(42)); got != golden {
		t.Errorf("%q, want %q: stored pointers could not be read", got, golden)
	}
	for _, generation := range []uint64{1, 42, 1<<64 - 1} {
		text := encodePointer(generation)
		if got, err := decodePointer(text); err != nil || got != generation {
			t.Errorf("decode %q: %d, %v, want %d", text, got, err, generation)
		}
		for i := range text {
			damaged := bytes.Clone(text)
			damaged[i] ^= 1
			if got, err := decodePointer(damaged); err == nil {
				t.Errorf("decode %q: %d, want an error", damaged, got)
			}
			if got, err := decodePointer(text[:i]); err == nil {
				t.Errorf("decode %q: %d, want an error", text[:i], got)
			}
		}
	}
}

// TestPathsAreNotGlobs removes files in a directory whose name, as a glob, would match other directories.
func TestPathsAreNotGlobs(t *testing.T) {
	f := Dir{filepath.Join(t.TempDir(), "disk[1]")}
	if err := Make(f.Path); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"1.duckdb", "1.duckdb.wal", "1.duckdb.checkpoint.wal", "11.duckdb.wal", "3.destroyed",
	} {
		if err := os.WriteFile(filepath.Join(f.Path, name), nil, FileMode); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(f.Restore(1), RemoveDestroyed(f.Path)); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(f.Path)
	if err != nil || len(left) != 2 || left[0].Name() != "1.duckdb" || left[1].Name() != "11.duckdb.wal" {
		t.Errorf("left are %v, %v; want 1.duckdb and 11.duckdb.wal", left, err)
	}
}

func TestReceivedMarker(t *testing.T) {
	w := Received{Generation: 12, Manifest: snapshot.Manifest{
		Format: snapshot.FormatDuckDB, Shard: 3, Index: 7, Term: 2, Bytes: 4096, SHA256: [32]byte{5},
	}}
	text := w.encode()
	const golden = "raftmetrics received snapshot v1 generation 12 manifest 0101000000030000000000000007000000" +
		"000000000200000000000010000500000000000000000000000000000000000000000000000000000000000000a1543d7664ceff73 " +
		"e10cc19c900a1d72\n"
	if string(text) != golden {
		t.Errorf("%q, want %q: stored notes could not be read", text, golden)
	}
	if back, ok := decodeReceived(text); !ok || back != w {
		t.Fatalf("decode=%+v, %v, want %+v", back, ok, w)
	}
	for i := range text {
		damaged := bytes.Clone(text)
		damaged[i] ^= 1
		if back, ok := decodeReceived(damaged); ok {
			t.Errorf("byte %d: decoded as %+v", i, back)
		}
		if _, ok := decodeReceived(text[:i]); ok {
			t.Errorf("%d bytes were enough", i)
		}
	}
}
