package contract

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// testNumbers refers to series by their numbers, which stay the same after restarts.
func testNumbers(t env) {
	s := start(t, Options{}, 1)
	a, b, c := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, `m{h="c"}`)
	stored := []sample{{a, 1, 1}, {b, 1, 2}}
	s.append(0, stored...)
	keys := []string{c.Key(), b.Key(), a.Key()}
	want := []uint32{0, 2, 1}
	check := func() uint32 {
		t.Helper()
		numbers := []uint32{7, 7, 7}
		epoch := s.store.NumberSeries(0, keys, numbers)
		if !slices.Equal(numbers, want) || epoch == 0 || epoch != s.store.SeriesEpoch(0) {
			t.Fatalf("numbers %d of epoch %d (now %d), want %d", numbers, epoch, s.store.SeriesEpoch(0), want)
		}
		// Only b has a sample so late, and only once c is there.
		newest, err := s.store.NewestSince(s.ctx, 0,
			outbound.Columns{Keys: []string{c.Key(), "", "", "other"}, Numbers: []uint32{0, 2, 9, 0}}, 6)
		if err != nil || len(newest) != min(int(want[0]), 1) || len(newest) > 0 &&
			(newest[0].Key != 1 || newest[0].Series.Key() != b.Key() || newest[0].At != 6 || newest[0].Value != 2) {
			t.Fatalf("the newest samples from 6 on are %+v, %v", newest, err)
		}
		return epoch
	}
	epoch := check()
	byNumber := outbound.Columns{
		Keys: []string{"", c.Key(), ""}, Numbers: []uint32{2, 0, 1},
		Series: []uint32{0, 0, 1, 2}, Timestamps: []int64{5, 6, 5, 5}, Values: []float64{1, 2, 3, 4},
	}
	if err := s.store.Append(s.ctx, 0, byNumber); err != nil {
		t.Fatal(err)
	}
	stored = append(stored, sample{b, 5, 1}, sample{b, 6, 2}, sample{c, 5, 3}, sample{a, 5, 4})
	s.check(rampSpec(t), stored, 0)
	want = []uint32{3, 2, 1}
	if again := check(); again != epoch {
		t.Fatalf("epoch %d after %d", again, epoch)
	}
	s.cut(0, 1)
	s.flush(0, 1)
	s.crash()
	s.begin(1)
	if again := check(); again == epoch {
		t.Fatal("an epoch outlived its shard")
	}
	numbers := []uint32{7}
	if epoch := s.store.NumberSeries(1, keys[:1], numbers); epoch != 0 || numbers[0] != 0 ||
		s.store.SeriesEpoch(1) != 0 {
		t.Fatalf("a shard that is not open gave the number %d in epoch %d", numbers[0], epoch)
	}
	if n := s.store.CountSeries(0); n != (outbound.SeriesCount{Stored: 3}) {
		t.Fatalf("%+v series, want 3", n)
	}
	if open, closed := s.store.SeriesNumbered(0), s.store.SeriesNumbered(1); open != 3 || closed != 0 {
		t.Fatalf("%d numbers are assigned, and %d in a shard that is not open; want 3 and 0", open, closed)
	}
	s.check(rampSpec(t), stored, 0)
	byNumber.Numbers[0] = 4
	if err := s.store.Append(s.ctx, 0, byNumber); fault.KindOf(err) != fault.Corrupt {
		t.Fatalf("Append of a number that was never given: %v, want corrupt", err)
	}
	s.check(rampSpec(t), stored, 0)
}
