package duckdb_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// pageBytes is the size of a page of 16,384 idempotency keys.
const pageBytes = 460_000

// turnOver flushes rounds of new pages and keeps only the newest ones.
func turnOver(tb testing.TB, s *duckdb.Store, rounds, perRound, kept int) (pages []outbound.Page) {
	tb.Helper()
	random := rand.NewChaCha8([32]byte{1})
	for round := range rounds {
		for range perRound {
			data := make([]byte, pageBytes)
			_, _ = random.Read(data)
			number := uint64(1)
			if n := len(pages); n > 0 {
				number = pages[n-1].Number + 1
			}
			pages = append(pages, outbound.Page{Number: number, Data: data})
		}
		pages = slices.Clone(pages[max(0, len(pages)-kept):])
		s.Cut(0, outbound.AppliedState{Index: uint64(round + 1), Term: 1, Pages: pages})
		if _, err := s.Flush(tb.Context(), 0); err != nil {
			tb.Fatal(err)
		}
		for i := range pages {
			pages[i].Data = nil
		}
	}
	return pages
}

// TestPageSpaceIsReused checks that later pages reuse the space of expired ones.
func TestPageSpaceIsReused(t *testing.T) {
	tier.Long(t)
	n := newNode(t, duckdb.Options{})
	s := start(t, n)
	open(t, s, 0)
	size := func() int64 {
		info, err := os.Stat(shardFile(n, 0, "1.duckdb"))
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	turnOver(t, s, 30, 5, 20)
	if got := size(); got > 50*pageBytes {
		t.Errorf("20 pages of %d bytes take %d, after 150 were written", pageBytes, got)
	}
	stop(t, n)
}

// BenchmarkPages reads stored pages.
func BenchmarkPages(b *testing.B) {
	s, err := duckdb.New(optionsIn(b.TempDir()))
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	if _, err := s.Open(b.Context(), 0); err != nil {
		b.Fatal(err)
	}
	pages := turnOver(b, s, 30, 20, 600)
	for i := 0; b.Loop(); i++ {
		if _, err := s.ReadPage(b.Context(), 0, pages[i%len(pages)].Number); err != nil {
			b.Fatal(err)
		}
	}
}
