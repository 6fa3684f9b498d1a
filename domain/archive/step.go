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

	Closing *Day `json:"closing,omitempty"`
	Closed  *Day `json:"closed,omitempty"`
	Written *Day `json:"written,omitempty"` // the days up to this one have no samples
	Dropped *Day `json:"dropped,omitempty"`

	Commit *Version `json:"commit,omitempty"` // no earlier day is left to write
	Remove *Day     `json:"remove,omitempty"` // has no samples left
	Retire *Retire  `json:"retire,omitempty"`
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
	case c.Closing != nil && (s.Role == Writer || s.Role == Attaching):
		next.Closing = max(s.Closing, *c.Closing)
	case c.Attach != nil && s.Role == Attaching:
		from := c.Attach.Detached()
		next.Role, next.Generation = Reader, from.Generation
		next.Closed, next.Written, next.Dropped = max(s.Closed, from.Written), from.Written, from.Written
		next.Versions, next.Deletions, next.Cutoffs = from.Versions, from.Deletions, from.Cutoffs
		next.Revision = max(next.Revision, from.Revision)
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
	return s
}

func (s State) without(day Day) State {
	s.Versions = slices.DeleteFunc(slices.Clone(s.Versions), func(v Version) bool { return v.Day == day })
	return s.withDamage(day, false)
}
