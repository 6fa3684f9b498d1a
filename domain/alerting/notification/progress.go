package notification

import "time"

// Phase is how far the notifications of one firing have come. The numbers are stored, and shared with earlier releases.
type Phase uint8

// The phases, in their order.
const (
	None      Phase = iota // the alert has never been queued
	Pending                // the firing notification is owed
	Delivered              // the firing notification is delivered; the resolution is owed once the alert resolves
	Done                   // nothing is left to send
)

// phases is how many values the stored form reserves for phases.
const phases = 8

// Progress is the position in an alert's notifications. All firings before Fired are done.
type Progress struct {
	Fired time.Time // in whole milliseconds
	Phase Phase
}

// IsOpen reports whether a notification of the firing is owed, now or when the alert resolves.
func (p Progress) IsOpen() bool { return p.Phase == Pending || p.Phase == Delivered }

// Equal reports whether two positions are the same.
func (p Progress) Equal(other Progress) bool {
	return p.Phase == other.Phase && p.Fired.Equal(other.Fired)
}

// Number returns p as the value of a sample.
func (p Progress) Number() float64 { return float64(p.Fired.UnixMilli()*phases + int64(p.Phase)) }

// ProgressOf is the inverse of Number.
func ProgressOf(number float64) Progress {
	n := int64(number)
	return Progress{Fired: time.UnixMilli(n / phases).UTC(), Phase: Phase(n % phases)}
}
