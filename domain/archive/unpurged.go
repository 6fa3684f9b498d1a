package archive

import "slices"

// unpurgedMax bounds the detachments that a State remembers.
const unpurgedMax = 8

// Unpurged is what was hidden in an archive when it was detached. The store may have no record of it.
type Unpurged struct {
	URL       string     `json:"url"`
	Deletions []Deletion `json:"deletions,omitempty"`
	Cutoffs   []Cutoffs  `json:"cutoffs,omitempty"`
}

// unpurgedAfterDetach adds the current archive to State.Unpurged. The oldest entries make room.
func (s State) unpurgedAfterDetach() []Unpurged {
	if len(s.Deletions)+len(s.Cutoffs) == 0 {
		return s.Unpurged
	}
	list := []Unpurged{{URL: s.URL, Deletions: s.Deletions, Cutoffs: s.Detached().Cutoffs}}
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

// WithUnpurged returns the state with what a cluster had hidden in its current store before it detached that.
func (s State) WithUnpurged(own State) State {
	for _, u := range own.Unpurged {
		if u.URL != own.URL {
			continue
		}
		for _, d := range u.Deletions {
			if d, ok := s.Covering(d); ok {
				d.Revision = s.Revision
				s.Deletions = append(slices.Clip(s.Deletions), d)
			}
		}
		for _, c := range u.Cutoffs {
			s.Cutoffs = append(slices.Clip(s.Cutoffs), s.limited(c))
		}
	}
	return s
}
