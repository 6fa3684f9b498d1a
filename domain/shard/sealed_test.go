package shard_test

import (
	"crypto/sha256"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestSealedNames(t *testing.T) {
	file := shard.SealedFile{SHA256: sha256.Sum256([]byte("content")), Bytes: 7}
	if sum, ok := shard.ParseSealedName(file.Name()); !ok || sum != file.SHA256 {
		t.Errorf("ParseSealedName(%q)=%x, %v, want %x", file.Name(), sum, ok, file.SHA256)
	}
	bare := strings.TrimSuffix(file.Name(), shard.SealedSuffix)
	for _, name := range []string{"", bare, file.Name()[2:], strings.ToUpper(bare) + ".sealed", file.Name() + ".new"} {
		if _, ok := shard.ParseSealedName(name); ok {
			t.Errorf("%q is taken for the name of a sealed file", name)
		}
	}
	if got := shard.SealedBytes([]shard.SealedFile{file, file}); got != 14 {
		t.Errorf("SealedBytes=%d, want 14", got)
	}
}

func TestSealedSet(t *testing.T) {
	files := []shard.SealedFile{{SHA256: [sha256.Size]byte{3}}, {SHA256: [sha256.Size]byte{2}}, {}}
	if got := (shard.SealedSet{{2}: true}).Lacks(files); len(got) != 2 || got[0] != files[0] || got[1] != files[2] {
		t.Errorf("Lacks=%v, want the first and the last", got)
	}
}
