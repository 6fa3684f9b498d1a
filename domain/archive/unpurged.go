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
}

// unpurgedAfterDetach adds the current archive to State.Unpurged. The oldest entries make room.
func (s State) unpurgedAfterDetach() []Unpurged {
	s = s.WithFormer()
	end := max(s.Closed, s.Takeover.End())
	if end == DayMin {
		return s.Unpurged
	}
	list := []Unpurged{{URL: s.URL, End: end, Deletions: s.Deletions, Cutoffs: s.Detached().Cutoffs}}
	size := encodedBytes(s.Deletions)
	for _, u := range s.Unpurged {
		if size += encodedBytes(u.Deletions); size > DeletionsBytesMax || len(list) == unpurgedMax {
			break
		}
		list = append(list, u)
	}
	return list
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
		s = s.hiding(u.Deletions)
		for _, c := range u.Cutoffs {
			s.Cutoffs = append(slices.Clip(s.Cutoffs), s.limited(c))
		}
	}
	return s
}
