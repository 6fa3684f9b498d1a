package duckdb_test

import (
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var rewrite = flag.Bool("rewrite", false, "write the golden file again")

// goldenFile returns the path of a shard's file of a format, compressed. The flag -rewrite writes the newest again.
func goldenFile(format int) string {
	return filepath.Join("testdata", fmt.Sprintf("shard_v%d.duckdb.gz", format))
}

const (
	goldenFormatOldest  = 3
	goldenFormatPlain   = 4
	goldenFormat        = 6
	goldenFormatEnded   = 7
	goldenFormatRecords = 8
)

// TestGoldenFile opens stored files, reads them and continues to write: data directories of these formats must stay
// readable.
func TestGoldenFile(t *testing.T) {
	if *rewrite {
		rewriteGoldenFile(t)
	}
	for _, format := range []int{goldenFormatOldest, goldenFormatPlain, goldenFormat, goldenFormatRecords} {
		t.Run(strconv.Itoa(format), func(t *testing.T) { readGoldenFile(t, format) })
	}
}

func readGoldenFile(t *testing.T, format int) {
	t.Helper()
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	stop(t, n)
	extractGoldenFile(t, format, shardFile(n, 0, "1.duckdb"))
	s = start(t, n)
	state := open(t, s, 0)
	if state.Index != 7 || state.Term != 1 || state.LogTime != time.Second ||
		!bytes.Equal(state.Machine, []byte("machine")) {
		t.Fatalf("state %+v, want index 7", state)
	}
	if count, sum, err := totals(t, s, 0); count != 20 || sum != 10*5+10*7 || err != nil {
		t.Fatalf("count=%d sum=%v, %v", count, sum, err)
	}
	if format > goldenFormatOldest {
		if page, err := s.ReadPage(t.Context(), 0, 3); err != nil || string(page) != "page" {
			t.Fatalf("page %q, %v", page, err)
		}
	}
	fill(t, s, 0, 3, 10, 9)
	stop(t, n)
	s = start(t, n)
	open(t, s, 0)
	checkRollups(t, s, 0)
	compactFully(t, s, true)
	if rows, now := numberOf(t, s, "SELECT count(*) FROM file.points"), formatOf(t, s); rows != 0 ||
		now != goldenFormatRecords {
		t.Errorf("compaction has left %d rows of the old form, in format %d", rows, now)
	}
	if count, sum, err := totals(t, s, 0); count != 30 || sum != 10*5+10*7+10*9 || err != nil {
		t.Fatalf("count=%d sum=%v, %v", count, sum, err)
	}
}

func rewriteGoldenFile(t *testing.T) {
	t.Helper()
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	fill(t, s, 0, 3, 10, 5)
	fill(t, s, 0, 4, 10, 7)
	s.Cut(0, outbound.AppliedState{
		Index: 7, Term: 1, LogTime: time.Second, Machine: []byte("machine"),
		Pages: []outbound.Page{{Number: 3, Data: []byte("page")}},
	})
	if _, err := s.Flush(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	stop(t, n)
	storeGoldenFile(t, goldenFormatRecords, shardFile(n, 0, "1.duckdb"))
}

func storeGoldenFile(t *testing.T, format int, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write(content); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(goldenFile(format), compressed.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

func extractGoldenFile(t *testing.T, format int, path string) {
	t.Helper()
	extractFile(t, goldenFile(format), path)
}

func extractFile(t *testing.T, from, path string) {
	t.Helper()
	compressed, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestFilesKeepTheStorageVersion checks that heads and sealed files have the version of DuckDB's format that earlier
// releases read, also after changes and rewrites.
func TestFilesKeepTheStorageVersion(t *testing.T) {
	version := func(path string) []byte {
		content, err := os.ReadFile(path)
		must(t, err)
		return content[8:20] // DUCK and a number, after the checksum
	}
	released := filepath.Join(t.TempDir(), "released")
	extractGoldenFile(t, goldenFormatRecords, released)
	s := newSealedShard(t, duckdb.Options{}.WithRewriteFrom(1))
	for _, pattern := range []string{"1.duckdb", "*.sealed", "[2-9].duckdb"} {
		paths, err := filepath.Glob(shardFile(s.node, 0, pattern))
		if err != nil || len(paths) == 0 {
			t.Fatalf("no file %s: %v", pattern, err)
		}
		for _, path := range paths {
			if got, want := version(path), version(released); !bytes.Equal(got, want) {
				t.Errorf("%s has the version %q, want %q", path, got, want)
			}
		}
		compactFully(t, s.Store, true)
	}
}
