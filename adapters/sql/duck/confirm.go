package duck

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
)

// errUnconfirmed restarts a statement. After searchAttemptsMax attempts it runs without searches.
var errUnconfirmed = errors.New("the newest samples are not confirmed")

const searchAttemptsMax = 2

// confirmSearches reads the narrowed tables into memory, and checks that they have the samples that their searches have
// counted. If some were deleted in the meantime, older ones take their place, which the tables lack.
func (ts *tableSet) confirmSearches() error {
	for _, s := range ts.searches {
		t := ts.viewOf(s.Table)
		rows, merged := t.partials, t.merged
		if t.scanned {
			if err := ts.load(t); err != nil {
				return err
			}
			rows, merged = t, nil
		}
		if rows != nil && !s.IsConfirmedBy(rows.heldSeries(), merged) {
			return errUnconfirmed
		}
	}
	return nil
}

func (ts *tableSet) viewOf(samples *pushdown.Table) (view *table) {
	for _, t := range ts.views {
		if &t.samples == samples {
			view = t
		}
	}
	return view
}

// load reads the samples of a table into memory.
func (ts *tableSet) load(t *table) error {
	s := newScan(ts.link, t)
	defer s.close()
	s.keptBytesMax = ts.link.heldBytesLeft.Load()
	for len(s.mu.reads) > 0 {
		if err := s.nextPage(); err != nil {
			return err
		}
		if s.mu.bytes > s.keptBytesMax {
			return errUnconfirmed
		}
	}
	return nil
}
