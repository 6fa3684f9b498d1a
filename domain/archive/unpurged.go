package archive

import "slices"

// unpurgedMax bounds the detachments that a State remembers.
const unpurgedMax = 8

// Unpurged is what was hidden in an archive when it was detached, or deleted since. The store may have no record of it.
type Unpurged struct {
	URL       string     `json:"url"`
	End       Day        `json:"end"` // the archive had no version from this day on
	Deletions []Deletion `json:"deletions,omitempty"`
	Cutoffs   []Cutoffs  `json:"cutoffs,omitempty"`

	// Empty has the days without a version, such as forgotten ones, in the writer's state of Generation and Revision.
	Empty      []Days `json:"empty,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	Revision   uint64 `json:"revision,omitempty"`
	Step       uint64 `json:"step,omitempty"` // of that state
}

// unpurgedAfterDetach adds the current archive to State.Unpurged. The oldest entries make room.
func (s State) unpurgedAfterDetach() (kept, evicted []Unpurged) {
	s = s.WithFormer()
	end := max(s.Closed, s.Takeover.End())
	if end == DayMin {
		return s.Unpurged, nil
	}
	list := []Unpurged{{URL: s.URL, End: end, Deletions: s.Deletions, Cutoffs: s.Detached().Cutoffs}}
	if s.Role == Writer {
		list[0].Empty = s.emptyDays()
		list[0].Generation, list[0].Revision = s.Generation, s.Revision
		list[0].Step = s.Step
	}
	size := encodedBytes(s.Deletions)
	for i, u := range s.Unpurged {
		if size += encodedBytes(u.Deletions); size > DeletionsBytesMax || len(list) == unpurgedMax {
			return list, s.Unpurged[i:]
		}
		list = append(list, u)
	}
	return list, nil
}

// EvictedByDetach returns the URLs of the detached archives whose entries would make room for the current one.
func (s State) EvictedByDetach() (urls []string) {
	_, evicted := s.unpurgedAfterDetach()
	for _, u := range evicted {
		if !slices.Contains(urls, u.URL) {
			urls = append(urls, u.URL)
		}
	}
	return urls
}

// emptyDays returns the written days that have no version, and get none by a takeover.
func (s State) emptyDays() (empty []Days) {
	first := DayMin
	for _, v := range append(s.Offered().Versions, Version{Day: s.Written}) {
		if end := min(v.Day, s.Written); first < end {
			empty = append(empty, Days{First: first, Last: end - 1})
		}
		first = v.Day + 1
	}
	return empty
}

// WithoutFormer returns the state for shards that have lost a part of the reopened days. It does not know their former
// versions, so an adoption compares these with the shards instead of replacing them.
func (s State) WithoutFormer() State {
	if len(s.Former) > 0 {
		u := Unpurged{URL: s.URL, End: s.formerEnd(), Deletions: s.FormerDeletions, Cutoffs: s.FormerCutoffs}
		s.Unpurged = append([]Unpurged{u}, s.Unpurged...)
		s.Former, s.FormerDeletions, s.FormerCutoffs = nil, nil, nil
	}
	return s
}

// unpurgedElsewhere returns State.Unpurged without the entries of a store.
func (s State) unpurgedElsewhere(url string) []Unpurged {
	return slices.DeleteFunc(slices.Clone(s.Unpurged), func(u Unpurged) bool { return u.URL == url })
}

// WithUnpurged returns the state with what a cluster remembers of its current store from a detachment.
func (s State) WithUnpurged(own State) State {
	for _, u := range own.Unpurged {
		if u.URL != own.URL {
			continue
		}
		if slices.Compare([]uint64{s.Generation, s.Revision}, []uint64{u.Generation, u.Revision}) <= 0 {
			for _, days := range u.Empty {
				s.Versions = days.removeFrom(s.Versions)
				s.Takeover = s.Takeover.without(days)
			}
		}
		s = s.hiding(u.Deletions)
		for _, c := range u.Cutoffs {
			s.Cutoffs = append(slices.Clip(s.Cutoffs), c.until(s.Closed))
		}
	}
	return s
}
