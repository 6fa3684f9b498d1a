package notification

import "time"

// Phase is how far the notices of an alert have come. The numbers are stored: only add to them.
type Phase uint8

// The phases, in their order.
const (
	Unsaid Phase = iota // nothing was sent, nor has to be
	Owed                // it was seen to fire, and the notice of that is not delivered yet
	Said                // that notice is delivered
	Over                // nothing is left to be sent
)

// phases is how many numbers a stored Progress keeps for phases.
const phases = 8

// Progress is how far the notices of an alert have come since it fired at a time.
type Progress struct {
	Fired time.Time // in whole milliseconds: when the alert fired, or later if its end was reported too early
	Phase Phase
}

// Number returns p as the value of a sample.
func (p Progress) Number() float64 { return float64(p.Fired.UnixMilli()*phases + int64(p.Phase)) }

// ProgressOf returns what Number made a number of.
func ProgressOf(number float64) Progress {
	n := int64(number)
	return Progress{Fired: time.UnixMilli(n / phases).UTC(), Phase: Phase(n % phases)}
}

// Sight is an alert as of the newest evaluation.
type Sight struct {
	Fired    time.Time // when it fired last; zero: never, as far as is known
	Ended    bool
	Silenced bool
}

// Step is what to do next about an alert.
type Step uint8

// The steps.
const (
	Rest    Step = iota // nothing
	Begin               // note that a notice is owed, then do what is next
	Fire                // send that it fires
	End                 // send that it has ended
	Abandon             // note that nothing is left to be sent
)

// Next returns what to do about an alert that is in a phase, and is seen so. What nobody was sent needs no end, and while an alert
// is silenced nothing is sent.
func (p Progress) Next(s Sight) Step {
	ended := s.Ended || s.Fired.After(p.Fired) // if it fires again, it had ended before
	switch {
	case p.Phase == Owed && s.Silenced && ended:
		return Abandon
	case s.Silenced:
		return Rest
	case p.Phase == Owed:
		return Fire
	case p.Phase == Said && ended:
		return End
	case p.Phase != Said && !s.Ended: // also if it fires further, and its rule was missing for a while
		return Begin
	}
	return Rest
}

// Begin returns the progress when a notice is owed that an alert fires, as of an evaluation. It differs from all before, and so does
// the notice's key.
func (p Progress) Begin(fired, evaluated time.Time) Progress {
	if !fired.After(p.Fired) {
		fired = evaluated.Truncate(time.Millisecond)
	}
	if !fired.After(p.Fired) {
		fired = p.Fired.Add(time.Millisecond)
	}
	return Progress{Fired: fired, Phase: Owed}
}
