package contract

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func (s *subject) bound(id shard.ID, b archive.Boundary) {
	s.Helper()
	if err := s.store.Bound(s.ctx, id, b); err != nil {
		s.Fatalf("Bound(%d, %v): %v", id, b, err)
	}
}

// checkBoundary compares the boundary, and checks that the last closed instant is rejected with its own error.
func (s *subject) checkBoundary(id shard.ID, want archive.Boundary) {
	s.Helper()
	if got, open := s.store.Boundary(id); got != want || !open {
		s.Fatalf("Boundary(%d)=%v, %v, want %v", id, got, open, want)
	}
	if want.Closed == metric.TimestampMin {
		return
	}
	late := columnsOf([]sample{{seriesOf(s, "late"), int64(want.Closed) - 1, 1}})
	if err := s.store.Append(s.ctx, id, late); !errors.Is(err, archive.ErrClosed) {
		s.Fatalf("Append(%d) to a closed day: %v, want %v", id, err, archive.ErrClosed)
	}
}

// testBound closes, drops and reopens days, between changes of the retention.
func testBound(t env) {
	const day, none = 24 * hour, int64(metric.TimestampMin)
	a, b, n := seriesOf(t, `m{h="a"}`), seriesOf(t, `m{h="b"}`), seriesOf(t, "n")
	own := seriesOf(t, metric.JournalName)
	runScript(t, func(step func(operation)) {
		t.Helper()
		write := func(samples ...sample) { step(operation{samples: samples}) }
		bound := func(closed, dropped int64) {
			step(operation{bound: &archive.Boundary{
				Closed: metric.Timestamp(closed), Dropped: metric.Timestamp(dropped),
			}})
		}
		write(sample{a, 1, 1}, sample{a, day, 2}, sample{b, day - 1, 3}, sample{n, 2 * day, 4}, sample{own, 1, 5})
		bound(2*day, none)
		write(sample{a, 2 * day, 6}, sample{a, day, 7})
		step(cutoffsAt(3, hour, hour))
		bound(day, day)
		write(sample{a, 2 * day, 8}, sample{own, 2 * hour, 9})
		step(cutoffsAt(4, none, none))
		step(operation{remove: true})
		bound(3*day, 2*day)
		end := metric.Timestamp(2 * day)
		step(operation{bound: &archive.Boundary{Closed: end, Dropped: end, Epoch: 2, Load: 1}})
		step(operation{bound: &archive.Boundary{Epoch: 3}}) // revives nothing
		write(sample{a, day, 10}, sample{b, 1, 11})
		bound(3*day, 3*day) // comes late
		step(operation{bound: &archive.Boundary{Closed: end, Dropped: end, Epoch: 3}})
	})
}
