package aggregate

// PausedFold is a fold that waits for further samples, so that a reader of files that each hold a time of all series
// can still give every series one fold.
type PausedFold struct{ fold Fold }

// Pause sets the fold aside without ending it. Its samples count fully only after it has been resumed for the last
// time, and has then ended as any fold does. The query must not have DetailNarrow.
func (f *Fold) Pause() PausedFold {
	paused := PausedFold{fold: *f}
	f.active = false
	return paused
}

// Resume ends the current fold and continues one that was paused in b. It returns the error of the previous fold.
func (b *Builder) Resume(paused *PausedFold) (*Fold, error) {
	b.fold.finish()
	b.fold = paused.fold
	return &b.fold, b.err
}
