package archive

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Inactive versions are those that queries do not read now, but may later: the former versions of reopened days, those
// that are to be taken over, and those of detached archives. Their days may be open, so they have their own deletions.

// inStoreBytesMax leaves a reserve beyond DeletionsBytesMax for deletions that the shards have carried out: those that
// were admitted at the same time, and those that are repeated after a failure.
const inStoreBytesMax = 2 * DeletionsBytesMax

var errInactiveBacklog = fault.New(fault.Exhausted, "archive_backlog",
	"too many deletions wait for reopened or adopted days to be archived. Leave those days out of the range, or "+
		"archive them first: resolve what /health reports of the archive, and run raftmetrics archive set --start, "+
		"with an --after that makes them due")

// CheckInactive returns an error if the inactive versions in the current store have no room for a deletion. Without its
// record, their days could not be archived again.
func (s State) CheckInactive(d Deletion) error {
	bytesMax := DeletionsBytesMax
	if s.Trouble.Code == CodeDiffers {
		bytesMax = inStoreBytesMax
	}
	if outgrows(s.inStoreDeletions(), s.deleteInStore(d).inStoreDeletions(), bytesMax) {
		return errInactiveBacklog
	}
	return nil
}

// Unrecorded reports whether some inactive versions lack a completed deletion, because there is no room for it.
func (s State) Unrecorded(d Deletion) bool {
	next := s.deleteInStore(d).deleteDetached(d)
	return outgrows(s.inactiveDeletions(), next.inactiveDeletions(), DeletionsBytesMax)
}

// outgrows reports whether a list has grown, and now exceeds bytesMax.
func outgrows(before, after []Deletion, bytesMax int) bool {
	return len(after) > len(before) && encodedBytes(after) > bytesMax
}

// deleteInStore hides samples in the inactive versions of the current store.
func (s State) deleteInStore(d Deletion) State {
	s.FormerDeletions = withDeletion(s.FormerDeletions, d, s.Written, s.formerEnd())
	s.Takeover.Deletions = withDeletion(s.Takeover.Deletions, d, s.Closed, s.Takeover.End())
	return s
}

// deleteDetached hides samples in the detached archives.
func (s State) deleteDetached(d Deletion) State {
	s.Unpurged = slices.Clone(s.Unpurged)
	for i, u := range s.Unpurged {
		s.Unpurged[i].Deletions = withDeletion(u.Deletions, d, DayMin, u.End)
		if u.URL == s.URL {
			s.Step++ // A running adoption has planned without this deletion.
		}
	}
	return s
}

// deleteInactive hides samples in the inactive versions. Beyond DeletionsBytesMax it records only what is required,
// because a store that is gone for good must not block deletions.
func (s State) deleteInactive(d Deletion, required bool) (State, bool, error) {
	inStore := s.deleteInStore(d)
	next := inStore.deleteDetached(d)
	if outgrows(s.inactiveDeletions(), next.inactiveDeletions(), DeletionsBytesMax) {
		if !required {
			return s, false, nil
		}
		if outgrows(s.inStoreDeletions(), inStore.inStoreDeletions(), inStoreBytesMax) {
			return s, false, errInactiveBacklog
		}
		next = inStore
	}
	if len(next.inactiveDeletions()) == len(s.inactiveDeletions()) {
		return s, false, nil
	}
	next.Revision++
	return next, true, nil
}

// expireFormer extends cut-offs to the former versions. Beyond PoliciesMax it records nothing.
func (s State) expireFormer(c Cutoffs) (_ State, changed bool) {
	c = c.until(s.formerEnd())
	c.Epoch = 0 // They never are those of the current policy, which a purge would skip.
	list := withCutoffs(s.FormerCutoffs, c)
	if c.Newest() <= s.Written.Start() || len(list) > PoliciesMax {
		return s, false
	}
	changed = !slices.EqualFunc(list, s.FormerCutoffs, Cutoffs.Equal)
	s.FormerCutoffs = list
	return s, changed
}

// HasUnseen reports whether a range may have samples that deletions reach and queries do not: those of detached
// archives, and of days that are still to be taken over.
func (s State) HasUnseen(r calendar.TimeRange) bool {
	first := DayOf(r.From())
	return first < s.Takeover.End() || slices.ContainsFunc(s.Unpurged, func(u Unpurged) bool { return first < u.End })
}

func (s State) inStoreDeletions() []Deletion {
	return slices.Concat(s.FormerDeletions, s.Takeover.Deletions)
}

func (s State) inactiveDeletions() []Deletion {
	all := s.inStoreDeletions()
	for _, u := range s.Unpurged {
		all = append(all, u.Deletions...)
	}
	return all
}

// formerEnd returns the day after the last former version, or DayMin.
func (s State) formerEnd() Day { return Takeover{Versions: s.Former}.End() }

// withDeletion adds the part of a deletion from first until before end to a list that lacks it.
func withDeletion(list []Deletion, d Deletion, first, end Day) []Deletion {
	if d, ok := d.within(first, end); ok && !slices.ContainsFunc(list, d.selectsSame) {
		return append(slices.Clip(list), d)
	}
	return list
}

// deletionsWithin returns the parts of deletions from first until before end.
func deletionsWithin(list []Deletion, first, end Day) (parts []Deletion) {
	for _, d := range list {
		if d, ok := d.within(first, end); ok {
			parts = append(parts, d)
		}
	}
	return parts
}

// within returns the deletion limited to the days from first until before end, or false if it reaches none.
func (d Deletion) within(first, end Day) (Deletion, bool) {
	from, to := max(d.Range.From(), first.Start()), min(d.Range.To(), end.Start()-1)
	var err error
	d.Range, err = calendar.NewTimeRange(&from, &to)
	return d, err == nil
}

func (d Deletion) selectsSame(o Deletion) bool {
	return d.Range == o.Range && d.WholeRecords == o.WholeRecords && slices.Equal(d.Metrics, o.Metrics) &&
		d.Event == o.Event && equalMatchers(d.Matchers, o.Matchers)
}

// hiding returns the state with further deletions, limited to the closed days.
func (s State) hiding(list []Deletion) State {
	added := deletionsWithin(list, DayMin, s.Closed)
	for i := range added {
		added[i].Revision = s.Revision
	}
	s.Deletions = append(slices.Clip(s.Deletions), added...)
	return s
}
