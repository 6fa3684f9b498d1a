package contract

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// testRemoveEmpty removes series that were deleted or have expired, and writes them again.
func testRemoveEmpty(t env) {
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	all := operation{delete: &outbound.Deletion{Metric: a.Name(), Range: calendar.AllTime()}}
	cutoffs := func(epoch uint64, hours int64) operation {
		return operation{retain: &metric.Cutoffs{Epoch: epoch, Default: metric.Timestamp(hours * 3600 * second)}}
	}
	remove := operation{remove: true}
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		step(remove)
		write(sample{a, 1, 1}, sample{b, 2, 2}, sample{n, 3, 3})
		step(remove)
		step(all)
		step(remove)
		write(sample{b, 2, 4})
		write(sample{a, 1, 5}, sample{b, 9, 6})
		step(operation{delete: &outbound.Deletion{Metric: a.Name(), Range: rangeOf(t, 0, 1)}})
		step(remove)
		write(sample{a, 7200 * second, 1})
		step(cutoffs(1, 1))
		step(remove) // b and n have expired.
		step(all)
		step(remove) // No series is left.
		write(sample{n, 7200 * second, 7}, sample{b, 7300 * second, 8})
		step(cutoffs(2, 0)) // What was removed must not come back.
		write(sample{a, 5, 9})
		step(remove)
		step(operation{samples: []sample{{a, 5, 10}, {n, 4, 4}}, replace: true})
	})
}

// testRemovedNumbers appends to removed series by number. These numbers are rejected and never reused.
func testRemovedNumbers(t env) {
	s := start(t, Options{SeriesMax: 3}, 1)
	everything := outbound.Deletion{Metric: nameOf(t, "m"), Range: calendar.AllTime()}
	byNumber := func(number uint32) error {
		return s.store.Append(s.ctx, 0, outbound.Columns{
			Keys: []string{""}, Numbers: []uint32{number}, Series: []uint32{0}, Timestamps: []int64{1},
			Values: []float64{1},
		})
	}
	for round := range uint32(4) {
		var samples []sample
		for i := range 3 {
			samples = append(samples, sample{seriesOf(t, fmt.Sprintf(`m{h="%d"}`, i)), 1, float64(round)})
		}
		s.append(0, samples...) // The limit counts only what is left.
		epoch := s.store.SeriesEpoch(0)
		if err := byNumber(3*round + 2); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		s.delete(0, everything, true)
		s.removeEmpty(0, 3)
		if s.store.SeriesEpoch(0) == epoch {
			t.Fatal("the numbers of removed series are still valid")
		}
		for number := range 3*round + 4 {
			if err := byNumber(number); number > 0 &&
				(fault.KindOf(err) != fault.Conflict || fault.From(err).Code() != "series_removed") {
				t.Fatalf("Append to the removed number %d: %v, want series_removed", number, err)
			}
		}
		s.cut(0, uint64(round)+1)
		if round%2 == 0 {
			s.flush(0, uint64(round)+1)
			s.crash()
			s.begin(1)
		}
	}
}

// testRemovedSnapshot installs a snapshot of a shard with removed series. The receiver continues the numbering.
func testRemovedSnapshot(t env) {
	from, to := &script{subject: start(t, Options{}, 1)}, &script{subject: start(t, Options{}, 1)}
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	for _, o := range []operation{
		{samples: []sample{{a, 1, 1}, {n, 1, 1}, {b, 1, 1}}},
		{delete: &outbound.Deletion{Metric: a.Name(), Range: calendar.AllTime()}},
		{remove: true},
	} {
		from.step(o)
	}
	from.flushAll()
	manifest := from.transfer(0, from.index, to.subject)
	to.install(0, manifest, from.index)
	to.log, to.index = from.log, from.index
	to.checkAll()
	for _, s := range []*script{from, to} {
		s.step(operation{samples: []sample{{b, 1, 1}, {seriesOf(t, "o"), 1, 1}}})
		s.flushAll()
		s.crash()
		s.begin(1)
		s.checkAll()
	}
}

// testLargestMetric adds series and removes them again.
func testLargestMetric(t env) {
	s := start(t, Options{}, 1)
	expect := func(name string, series int) {
		t.Helper()
		if got, count := s.store.LargestMetric(0); got.String() != name || count != series {
			t.Errorf("LargestMetric=%q with %d series, want %q with %d", got, count, name, series)
		}
	}
	remove := func(name string) {
		t.Helper()
		if _, err := s.store.Delete(s.ctx, 0,
			outbound.Deletion{Metric: nameOf(t, name), Range: calendar.AllTime()}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.store.RemoveEmptySeries(s.ctx, 0); err != nil {
			t.Fatal(err)
		}
	}
	expect("", 0)
	for _, key := range []string{"n", `m{h="a"}`, `m{h="b"}`, `m{h="c"}`, `o{h="a"}`, `o{h="b"}`} {
		if err := s.store.Append(s.ctx, 0, outbound.Columns{
			Keys: []string{key}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{1},
		}); err != nil {
			t.Fatal(err)
		}
	}
	expect("m", 3)
	remove("m")
	expect("o", 2)
	remove("o")
	remove("n")
	expect("", 0)
}
