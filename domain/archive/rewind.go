package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// epochsPerStep leaves an epoch between those of two states, see State.Ahead.
const epochsPerStep = 2

// Phase is a part of reopening days.
type Phase string

// The phases, in their order. Loading and Loaded repeat for each dropped day.
const (
	Requested Phase = "requested" // the days from Day on shall be opened
	Loading   Phase = "loading"   // an attempt begins to return days to the shards
	Loaded    Phase = "loaded"    // all shards have the days from Day on
	Opening   Phase = "opening"   // the days from Day on may change, and have to be written again
	Opened    Phase = "opened"    // all shards accept their samples
	Canceled  Phase = "canceled"
)

// Rewind is a Step that begins a new epoch of the Boundary.
type Rewind struct {
	Phase    Phase            `json:"phase"`
	Day      Day              `json:"day"`
	Revision uint64           `json:"revision,omitempty"` // with Loaded: of the state whose deletions were omitted
	Now      metric.Timestamp `json:"now,omitempty"`      // with Requested and Opened: the new State.HeldSince
}

// Ahead returns the Boundary in an epoch between this state's and the next. Whoever took the step Loading or Opening
// may lower it, so that the shards move before the state does.
func (s State) Ahead() Boundary {
	b := s.Boundary()
	b.Epoch++
	return b
}

// allows reports false for loaded days of which samples were deleted during the load.
func (s State) allows(r Rewind) bool {
	return r.Phase != Loaded || !slices.ContainsFunc(s.Deletions, func(d Deletion) bool {
		return d.Revision > r.Revision && d.Overlaps(r.Day)
	})
}

func (s State) rewind(r Rewind) State {
	s.Epoch += epochsPerStep
	switch r.Phase {
	case Requested:
		s.Reopening = &r.Day
		s.HeldSince = r.Now
	case Loading:
	case Loaded:
		s.Dropped = r.Day
		s.Rewinds++
	case Opening:
		s = s.open(r.Day)
	case Opened:
		s.Reopening = nil
		s.Closing = r.Day
		s.HeldSince = r.Now
	case Canceled:
		s.Reopening = nil
	}
	return s
}

func (s State) withoutReopening() State { return s.rewind(Rewind{Phase: Canceled}) }

// open makes the shards the only truth about the days from first on.
func (s State) open(first Day) State {
	s.Rewinds++
	s = s.withoutMonths(Days{First: first, Last: s.Written})
	s.Former = slices.Concat(s.Between(first, s.Written), s.Former)
	s.Versions = s.Between(DayMin, first)
	s.Closed = min(s.Closed, first)
	s.Written = min(s.Written, first)
	s.Damaged = slices.DeleteFunc(slices.Clone(s.Damaged), func(d Day) bool { return d >= first })
	s.FormerDeletions = deletionsWithin(slices.Concat(s.FormerDeletions, s.Deletions), s.Written, s.formerEnd())
	s.Deletions = deletionsWithin(s.Deletions, DayMin, s.Closed)
	cutoffs := s.Cutoffs
	s.Cutoffs = nil
	for _, c := range cutoffs {
		s.Cutoffs = append(s.Cutoffs, c.until(s.Closed))
		s, _ = s.expireFormer(c)
	}
	return s
}

// WithFormer returns the state for a cluster whose shards lack the reopened days: their former versions count again.
func (s State) WithFormer() State {
	if len(s.Former) > 0 {
		s.Written = s.formerEnd()
		s.Closed = max(s.Closed, s.Written)
		s.Closing = max(s.Closing, s.Written)
		s.Versions, s.Former = slices.Concat(s.Versions, s.Former), nil
		s = s.hiding(s.FormerDeletions)
		s.Cutoffs = slices.Concat(s.Cutoffs, s.FormerCutoffs)
		s.FormerDeletions, s.FormerCutoffs = nil, nil
	}
	return s
}

// Reconciled returns the state for recovered shards, which may be in other epochs. shards is the Max of their
// boundaries. The caller still has to raise Dropped to theirs.
func (s State) Reconciled(shards Boundary) State {
	if s.Epoch == 0 && shards.Epoch == 0 {
		return s
	}
	if s.Enabled() && shards.Epoch > s.Epoch {
		s.Dropped = min(s.Dropped, DayOf(shards.Dropped))
		s.Closing = min(s.Closing, DayOf(shards.Closed))
		s = s.open(s.Dropped) // They may have changed any day that they have.
	}
	if dropped := DayOf(shards.Dropped); s.Enabled() && dropped > s.Written && len(s.Former) > 0 {
		s = s.WithFormer().open(dropped)
	}
	s.Epoch = max(s.Epoch, shards.Epoch)
	return s.withoutReopening()
}
