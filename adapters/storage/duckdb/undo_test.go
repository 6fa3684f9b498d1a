package duckdb_test

import (
	"errors"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestTornCheckpoint opens what a crash leaves if each block of a checkpoint has got only its first page.
func TestTornCheckpoint(t *testing.T) {
	const page, headers, block = 4096, 3 * 4096, 1 << 16
	type image struct {
		file, undo []byte
		index      uint64
	}
	var (
		n      *node
		images []image
		index  uint64
	)
	capture := func() {
		file, _ := os.ReadFile(shardFile(n, 0, "1.duckdb"))
		undo, _ := os.ReadFile(shardFile(n, 0, "1.duckdb.undo"))
		images = append(images, image{file, undo, index})
	}
	n = newNode(t, duckdb.Options{}.WithRewriteFrom(math.MaxInt64).WithFault(func(statement string) string {
		if index > 0 && (statement == "COMMIT" || strings.Contains(statement, "CHECKPOINT")) {
			capture()
		}
		return ""
	}))
	s := start(t, n)
	open(t, s, 0)
	for ; index < 6; index++ {
		fill(t, s, 0, 10, 30_000, index+1)
	}
	compactFully(t, s, true)
	capture()
	stop(t, n)

	reopen := func(from image) error {
		crashed := newNode(t, duckdb.Options{})
		if err := errors.Join(os.MkdirAll(shardFile(crashed, 0, ""), 0o700),
			os.WriteFile(shardFile(crashed, 0, "1.duckdb"), from.file, 0o600),
			os.WriteFile(shardFile(crashed, 0, "1.duckdb.undo"), from.undo, 0o600)); err != nil {
			t.Fatal(err)
		}
		s := start(t, crashed)
		defer stop(t, crashed)
		state, err := s.Open(t.Context(), 0)
		if err != nil {
			return err
		}
		count, _, err := totals(t, s, 0)
		if err == nil && (state.Index < from.index || count != state.Index*30_000) {
			t.Errorf("%d samples at index %d, want those of at least %d", count, state.Index, from.index)
		}
		return err
	}
	needed := false
	for i, torn := range images[:len(images)-1] { // Every other one has the undo file of an earlier checkpoint.
		next := images[i+1].file
		for at := headers; at < min(len(torn.file), len(next)); at += block {
			copy(torn.file[at:], next[at:at+page])
		}
		if err := reopen(torn); err != nil {
			t.Errorf("image %d: %v", i, err)
		}
		torn.undo = torn.undo[:len(torn.undo)/2]
		needed = needed || fault.KindOf(reopen(torn)) == fault.Corrupt
	}
	if !needed {
		t.Error("no file was corrupt without its undo file")
	}
}
