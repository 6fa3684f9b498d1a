package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Limits of a State, which is stored and sent with every change of the cluster state.
const (
	// DaysMax bounds the days that have a version.
	DaysMax = 10_000
	// DeletionsBytesMax bounds the encoded deletions that the files do not reflect yet.
	DeletionsBytesMax = 1 << 20
	// PoliciesMax bounds the retention policies whose cut-offs the files do not reflect yet.
	PoliciesMax = 32
)

// Errors of changes.
var (
	ErrChanged = fault.New(fault.Conflict, "archive_changed",
		"the archive's state has changed meanwhile; look at it and try again")
	ErrNone = fault.New(fault.Conflict, "no_archive", "the cluster has no archive; give it the URL of one first")
	ErrFull = fault.Newf(fault.Unprocessable, "archive_full",
		"the archive has %d days, the most it can have; shorten the retention", DaysMax)
	ErrRewound = fault.New(fault.Unavailable, "archive_reopened",
		"days of the archive were reopened meanwhile; try again")
	ErrBacklog = fault.New(fault.Exhausted, "archive_backlog",
		"too many deletions or changes of the retention wait for archived days to be rewritten; try again when "+
			"the archive's status shows fewer. A read-only archive is not rewritten until it is adopted")
)

// Change is one change of a State; one field is set. Each is safe when it is repeated or comes late.
type Change struct {
	Configure *Configure `json:"configure,omitempty"`
	Step      *Step      `json:"step,omitempty"`
	// Delete hides samples. Its range has to end with the days that were closed when the shards had deleted them, so
	// that a late repetition hides nothing that was written since.
	Delete *Deletion `json:"delete,omitempty"`
	// DeleteInactive hides samples in the versions that queries do not read now. There are none below format level 5.
	DeleteInactive *Deletion `json:"delete_inactive,omitempty"`
	// Required accompanies DeleteInactive from format level 6: only detached archives may then go without the deletion.
	Required bool `json:"required,omitempty"`
	// Rewinds accompanies both deletions: it is that of the state after the shards had deleted.
	Rewinds uint64 `json:"rewinds,omitempty"`
	// Expire hides what the shards have expired in the closed days.
	Expire  *Cutoffs `json:"expire,omitempty"`
	Checked *Checked `json:"checked,omitempty"`
	Trouble *Trouble `json:"trouble,omitempty"`

	Owe           *OwedPins `json:"owe,omitempty"`
	Pinned        []string  `json:"pinned,omitempty"` // the names of owed pins that the store has now
	Unconditional *string   `json:"unconditional,omitempty"`

	Derived *Derived `json:"derived,omitempty"`
	Discard *Month   `json:"discard,omitempty"` // its objects are missing or damaged
}

// Configure replaces the settings From by To. A zero To removes an archive that has closed nothing.
type Configure struct {
	From      Settings         `json:"from"`
	To        Settings         `json:"to"`
	Step      uint64           `json:"step"` // of the state whose versions were found at a new URL
	HeldSince metric.Timestamp `json:"held_since,omitempty"`
}

// Checked is the result of reading a version back.
type Checked struct {
	Version Version `json:"version"`
	Damaged bool    `json:"damaged"`
}

// Apply returns the state after a change, and whether that differs.
func (s State) Apply(c Change) (_ State, changed bool, err error) {
	switch {
	case c.Configure != nil:
		return s.configure(*c.Configure)
	case c.DeleteInactive != nil && c.Rewinds != s.Rewinds:
		return s, false, ErrRewound
	case c.DeleteInactive != nil:
		return s.deleteInactive(*c.DeleteInactive, c.Required)
	case !s.Enabled():
		return s, false, ErrNone
	case c.Step != nil:
		next, err := s.step(*c.Step)
		return next, err == nil, err
	case c.Delete != nil && c.Rewinds != s.Rewinds:
		return s, false, ErrRewound
	case c.Delete != nil:
		return s.delete(*c.Delete)
	case c.Expire != nil:
		next, inFormer := s.expireFormer(*c.Expire)
		if next, changed, err = next.expire(*c.Expire); err != nil {
			return s, false, err
		}
		if inFormer && !changed {
			next.Revision++
		}
		return next, changed || inFormer, nil
	}
	return s.note(c)
}

// note applies the changes that do not affect which samples count.
func (s State) note(c Change) (_ State, changed bool, err error) {
	switch {
	case c.Checked != nil:
		v, _ := s.Version(c.Checked.Version.Day)
		if v != c.Checked.Version || slices.Contains(s.Damaged, v.Day) == c.Checked.Damaged {
			return s, false, nil
		}
		return s.withDamage(v.Day, c.Checked.Damaged), true, nil
	case c.Owe != nil:
		return s.owe(*c.Owe)
	case c.Pinned != nil:
		return s.pinned(c.Pinned), true, nil
	case c.Unconditional != nil:
		s.Unconditional = *c.Unconditional
		return s, true, nil
	case c.Derived != nil:
		return s.derived(*c.Derived)
	case c.Discard != nil:
		if !slices.Contains(s.Months, *c.Discard) {
			return s, false, nil
		}
		return s.withoutMonths(c.Discard.Day.Month()), true, nil
	case c.Trouble != nil:
		changed, s.Trouble = s.Trouble != *c.Trouble, *c.Trouble
		return s, changed, nil
	}
	return s, false, fault.New(fault.Invalid, "empty_command", "the change of the archive is empty")
}

func (s State) configure(c Configure) (State, bool, error) {
	moves := c.To.URL != s.URL
	switch {
	case c.To == s.Settings && c.HeldSince == s.HeldSince:
		return s, false, nil
	case c.From != s.Settings || moves && c.Step != s.Step:
		return s, false, ErrChanged
	case c.To == Settings{} && s.Closing > DayMin:
		return s, false, fault.New(fault.Conflict, "archive_in_use",
			"the archive cannot be removed, because days were closed for it; to close no more, raise their age; "+
				"raftmetrics archive detach leaves it, and gives up the days that only the archive has")
	case c.To == Settings{}:
		if s.Reopening != nil {
			s = s.withoutReopening()
		}
		return State{
			Revision: s.Revision + 1, Step: s.Step + 1, Epoch: s.Epoch, Rewinds: s.Rewinds, Unpurged: s.Unpurged,
		}, true, nil
	}
	if err := c.To.Check(); err != nil {
		return s, false, err
	}
	if !s.Enabled() {
		s.Closing, s.Closed, s.Written, s.Dropped = DayMin, DayMin, DayMin, DayMin
	}
	if moves {
		s.Step++
		s.Trouble = Trouble{}
		if s.Written == DayMin {
			s.Role, s.Generation = Attaching, 0
			s.Former, s.FormerDeletions, s.Takeover = nil, nil, Takeover{}
			s.FormerCutoffs = nil
		} else {
			s.Unpurged = s.unpurgedElsewhere(c.To.URL) // That store holds this archive now.
		}
	}
	if c.HeldSince == 0 && s.Reopening != nil {
		s = s.withoutReopening()
		s.Step++
	}
	s.Settings, s.HeldSince = c.To, c.HeldSince
	s.Revision++
	return s, true, nil
}

// Covering returns the deletion limited to the closed days, or false if it reaches none.
func (s State) Covering(d Deletion) (Deletion, bool) {
	d, ok := d.within(DayMin, s.Closed)
	return d, ok && s.Enabled()
}

func (s State) delete(d Deletion) (State, bool, error) {
	d, ok := s.Covering(d)
	if !ok {
		return s, false, nil
	}
	// An equal deletion is added again: the first may be retired by a rewrite that has passed some days already.
	d.Revision = s.Revision + 1
	deletions := append(slices.Clone(s.Deletions), d)
	if encodedBytes(deletions) > DeletionsBytesMax {
		return s, false, ErrBacklog
	}
	s.Deletions, s.Revision = deletions, d.Revision
	return s, true, nil
}

func (s State) expire(c Cutoffs) (State, bool, error) {
	c = c.until(s.Closed)
	list := withCutoffs(s.Cutoffs, c)
	switch {
	case c.Newest() == metric.TimestampMin, slices.EqualFunc(list, s.Cutoffs, Cutoffs.Equal):
		return s, false, nil
	case len(list) > max(PoliciesMax, len(s.Cutoffs)): // An attachment may have brought more.
		return s, false, ErrBacklog
	}
	s.Cutoffs = list
	s.Revision++
	return s, true, nil
}

func (s State) withDamage(day Day, damaged bool) State {
	s.Damaged = slices.DeleteFunc(slices.Clone(s.Damaged), func(d Day) bool { return d == day })
	if damaged {
		s.Damaged = append(s.Damaged, day)
		slices.Sort(s.Damaged)
	}
	return s
}
