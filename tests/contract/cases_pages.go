package contract

import (
	"bytes"
	"slices"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// pageOf returns the data of a page. Its length and bytes depend on the number.
func pageOf(number uint64) []byte {
	data := make([]byte, 40_001*(number%3)+number)
	for i := range data {
		data[i] = byte(uint64(i)*31 + number)
	}
	return data
}

// cutPages cuts a state with the pages of these numbers. The store has those up to stored already.
func (s *subject) cutPages(index, stored uint64, numbers ...uint64) {
	s.Helper()
	state := stateAt(index)
	for _, n := range numbers {
		p := outbound.Page{Number: n}
		if n > stored {
			p.Data = pageOf(n)
		}
		state.Pages = append(state.Pages, p)
	}
	s.store.Cut(0, state)
}

func (s *subject) checkPages(numbers ...uint64) {
	s.Helper()
	if got := s.store.PagesStored(0); got != numbers[len(numbers)-1] {
		s.Errorf("PagesStored=%d, want the last of %d", got, numbers)
	}
	for _, n := range numbers {
		if got, err := s.store.ReadPage(s.ctx, 0, n); err != nil || !bytes.Equal(got, pageOf(n)) {
			s.Errorf("ReadPage(%d)=%d bytes, %v, want %d", n, len(got), err, len(pageOf(n)))
		}
	}
}

func numbersOf(pages []outbound.Page) (numbers []uint64) {
	for _, p := range pages {
		if p.Data == nil {
			numbers = append(numbers, p.Number)
		}
	}
	return numbers
}

// testPages writes each page of a state once and reads it after flushes, compactions, crashes and snapshots.
func testPages(t env) {
	s, other := start(t, Options{}, 1), start(t, Options{}, 1)
	if got := s.store.PagesStored(0); got != 0 {
		t.Errorf("PagesStored=%d of a new shard", got)
	}
	s.append(0, ramp(t, 0, 100)...)
	s.cutPages(1, 0, 1, 2)
	s.flush(0, 1)
	s.checkPages(1, 2)
	s.cutPages(2, 2, 1, 2, 4)
	s.cutPages(3, 2, 2, 4, 5)
	s.checkPages(1, 2) // Until the flush.
	s.crash()
	if got := numbersOf(s.begin(1)[0].Pages); !slices.Equal(got, []uint64{1, 2}) {
		t.Fatalf("pages %d after a crash, want 1 and 2", got)
	}
	s.checkPages(1, 2)
	s.cutPages(3, 2, 2, 4, 5)
	s.flush(0, 3)
	s.cutPages(4, 5, 2, 5)
	s.flush(0, 4)
	s.merge(0, true)
	s.checkPages(2, 5)
	manifest := s.transfer(0, 4, other)
	state, err := other.store.InstallSnapshot(other.ctx, 0, manifest)
	if got := numbersOf(state.Pages); err != nil || !slices.Equal(got, []uint64{2, 5}) {
		t.Fatalf("pages %d of a snapshot, %v, want 2 and 5", got, err)
	}
	other.checkPages(2, 5)
	if _, err := s.store.ReadPage(s.ctx, 0, 4); err == nil {
		t.Errorf("a page is there that no state names")
	}
}
