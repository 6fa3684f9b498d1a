package archive

import "slices"

// Takeover is what a cluster still has to take over from the former writer of its archive.
type Takeover struct {
	Versions  []Version  `json:"days"`                // ascending by day
	Deletions []Deletion `json:"deletions,omitempty"` // hide samples only in these versions, as Cutoffs do
	Cutoffs   []Cutoffs  `json:"cutoffs,omitempty"`
	// Earlier is what the cluster had hidden before the adoption. It applies only to the cluster's own versions: the
	// former writer may have reopened a day since, and stored such samples again.
	Earlier Retire `json:"earlier,omitzero"`
}

// Pending reports whether a day is left.
func (t Takeover) Pending() bool { return len(t.Versions) > 0 }

// Has reports whether a day is among those left.
func (t Takeover) Has(day Day) bool {
	_, found := State{Versions: t.Versions}.find(day)
	return found
}

// End returns the day after the last one, or DayMin.
func (t Takeover) End() Day {
	if !t.Pending() {
		return DayMin
	}
	return t.Versions[len(t.Versions)-1].Day + 1
}

// Hidden returns what the former writer had deleted or expired.
func (t Takeover) Hidden() Hidden {
	return State{Deletions: t.Deletions, Cutoffs: t.Cutoffs}.View().Hidden
}

func (t Takeover) without(days Days) Takeover {
	if t.Versions = days.removeFrom(t.Versions); !t.Pending() {
		return Takeover{}
	}
	return t
}

// takingOver replaces the state's Takeover, and begins to close its days.
func (s State) takingOver(t *Takeover) State {
	s.Takeover = Takeover{}
	if t != nil {
		s = s.withoutReopening()
		s.Takeover = *t
		s.Closing = max(s.Closing, t.End())
	}
	return s
}

// WithNewer is WithFormer for an index, with versions that were written after it.
func (s State) WithNewer(versions []Version) State {
	for _, v := range versions { // It may have samples that were imported after these cut-offs and deletions.
		s.FormerCutoffs = slices.Concat(
			cutoffsWithin(s.FormerCutoffs, s.Written, v.Day),
			cutoffsWithin(s.FormerCutoffs, v.Day+1, s.formerEnd()),
		)
		s.FormerDeletions = slices.Concat(
			deletionsWithin(s.FormerDeletions, DayMin, v.Day),
			deletionsWithin(s.FormerDeletions, v.Day+1, s.formerEnd()),
		)
	}
	s = s.WithFormer()
	for _, v := range versions {
		s = s.advance(Step{Commit: &v})
	}
	s.Closed = max(s.Closed, s.Written)
	s.Closing = max(s.Closing, s.Written)
	return s
}

// Offered returns all that the state has for a cluster that adopts its archive.
func (s State) Offered() Takeover {
	s = s.WithFormer()
	for _, v := range s.Takeover.Versions {
		s = s.advance(Step{Commit: &v})
	}
	return Takeover{
		Versions:  slices.DeleteFunc(slices.Clone(s.Versions), Version.IsEmpty),
		Deletions: slices.Concat(s.Deletions, s.Takeover.Deletions),
		Cutoffs:   slices.Concat(s.Cutoffs, s.Takeover.Cutoffs),
	}
}
