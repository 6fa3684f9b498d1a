package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Step is a change that rests on what was read from shards or store. Steps are numbered, and each is accepted only in
// the state that it was decided on: of two leaders one wins, and nothing counts that was read before another step.
// Besides After, one field is set.
type Step struct {
	After uint64 `json:"after"` // State.Step when the work began

	Write  uint64 `json:"write,omitempty"`  // the cluster has created this generation, and is the writer
	Attach *State `json:"attach,omitempty"` // the store has this index of another cluster
	Fence  bool   `json:"fence,omitempty"`  // the store has a later generation

	Closing *Day `json:"closing,omitempty"` // since format level 5, it may accompany Write
	Closed  *Day `json:"closed,omitempty"`
	Written *Day `json:"written,omitempty"` // the days up to this one have no samples
	Dropped *Day `json:"dropped,omitempty"`

	Commit *Version `json:"commit,omitempty"` // no earlier day is left to write
	Remove *Day     `json:"remove,omitempty"` // has no samples left
	Retire *Retire  `json:"retire,omitempty"`

	// Since format level 5.
	Takeover *Takeover `json:"takeover,omitempty"` // accompanies Write
	Taken    bool      `json:"taken,omitempty"`    // accompanies Commit or Remove of the first day of State.Takeover
	Rewind   *Rewind   `json:"rewind,omitempty"`
	Forget   *Days     `json:"forget,omitempty"` // the dropped ones are given up
	Detach   bool      `json:"detach,omitempty"` // all dropped days are given up, and the archive is removed
}

// Retire names what no version needs to hide any more.
type Retire struct {
	Deletions uint64    `json:"deletions"` // up to this revision
	Cutoffs   []Cutoffs `json:"cutoffs,omitempty"`
}

// ErrReadOnly rejects a change of the store by a cluster that is not its writer.
var ErrReadOnly = fault.New(fault.Conflict, "archive_read_only", "this cluster is not the writer of its archive")

func (s State) step(c Step) (State, error) {
	if c.After != s.Step {
		return s, ErrChanged
	}
	next := s
	next.Step++
	next.Revision++
	switch {
	case c.Write > s.Generation:
		next.Role, next.Generation = Writer, c.Write
		next.RestoredStep = 0
		next = next.takingOver(c.Takeover)
		if c.Closing != nil {
			next.Closing = max(next.Closing, *c.Closing)
		}
		next.Unpurged = s.unpurgedElsewhere(s.URL)
	case c.Rewind != nil:
		if !s.allows(*c.Rewind) {
			return s, ErrChanged
		}
		next = next.rewind(*c.Rewind)
	case c.Forget != nil:
		next = next.forget(*c.Forget)
	case c.Detach:
		next = State{Revision: next.Revision, Step: next.Step, Epoch: s.Epoch + epochsPerStep, Rewinds: s.Rewinds + 1}
		next.Unpurged, _ = s.unpurgedAfterDetach()
	case c.Closing != nil && (s.Role == Writer || s.Role == Attaching):
		next.Closing = max(s.Closing, *c.Closing)
	case c.Attach != nil && s.Role == Attaching:
		from := c.Attach.Detached()
		next.Role, next.Generation = Reader, from.Generation
		next.Closed, next.Written, next.Dropped = max(s.Closed, from.Written), from.Written, from.Written
		next.Versions, next.Deletions, next.Cutoffs = from.Versions, from.Deletions, from.Cutoffs
		next.Revision = max(next.Revision, from.Revision)
		next = next.WithUnpurged(s)
		next.Versions = from.WithUnpurged(s).Versions // which depend on the index's revision
		next.Unpurged = s.unpurgedElsewhere(s.URL)
	case s.Role != Writer:
		return s, ErrReadOnly
	default:
		next = next.advance(c)
	}
	if len(next.Versions) > DaysMax {
		return s, ErrFull
	}
	if next.Check() != nil {
		return s, ErrChanged
	}
	return next, nil
}

// advance applies a step of the writer.
func (s State) advance(c Step) State {
	switch {
	case c.Fence:
		s.Role = Fenced
	case c.Closed != nil:
		s.Closed = max(s.Closed, *c.Closed)
	case c.Written != nil:
		s.Written = max(s.Written, *c.Written)
	case c.Dropped != nil:
		s.Dropped = max(s.Dropped, *c.Dropped)
	case c.Commit != nil:
		if c.Commit.Day >= s.Written || c.Taken { // It may have samples that were imported after these cut-offs.
			s.FormerCutoffs = cutoffsWithin(s.FormerCutoffs, c.Commit.Day+1, s.formerEnd())
		}
		s = s.without(c.Commit.Day)
		i, _ := s.find(c.Commit.Day)
		s.Versions = slices.Insert(s.Versions, i, *c.Commit)
		s.Written = max(s.Written, c.Commit.Day+1)
	case c.Remove != nil:
		s = s.without(*c.Remove)
	case c.Retire != nil:
		s.Deletions = slices.DeleteFunc(slices.Clone(s.Deletions), func(d Deletion) bool {
			return d.Revision <= c.Retire.Deletions
		})
		s.Cutoffs = slices.DeleteFunc(slices.Clone(s.Cutoffs), func(old Cutoffs) bool {
			return slices.ContainsFunc(c.Retire.Cutoffs, old.Equal)
		})
	}
	if c.Taken && s.Takeover.Pending() {
		s.Takeover = s.Takeover.without(Days{First: DayMin, Last: s.Takeover.Versions[0].Day})
	}
	s.Former = Days{First: DayMin, Last: s.Written - 1}.removeFrom(s.Former)
	s.FormerDeletions = deletionsWithin(s.FormerDeletions, s.Written, s.formerEnd())
	if len(s.Former) == 0 {
		s.FormerCutoffs = nil
	}
	return s
}

// forget gives up dropped days. Of one that is still to be taken over, the cluster's own version stays.
func (s State) forget(days Days) State {
	for _, v := range s.Between(days.First, min(days.Last+1, s.Dropped)) {
		if !s.Takeover.Has(v.Day) {
			s = s.without(v.Day)
		}
	}
	s.Takeover = s.Takeover.without(days)
	s.Trouble = Trouble{} // It may advise this command, and a repetition would give up the cluster's version too.
	return s
}

func (s State) without(day Day) State {
	s.Versions = slices.DeleteFunc(slices.Clone(s.Versions), func(v Version) bool { return v.Day == day })
	return s.withDamage(day, false).withoutMonths(Days{First: day, Last: day})
}
