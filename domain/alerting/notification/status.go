package notification

import "time"

// Outcome is how a notification left the webhook's queue.
type Outcome uint8

// The outcomes.
const (
	Accepted   Outcome = iota // the receiver accepted it
	Empty                     // its template rendered nothing
	Superseded                // it was a resolution, and the alert fired again first
	Expired                   // the receiver did not accept it within a day
	Overflowed                // its alert had more than FiringsMax firings waiting
	Outcomes                  // the number of outcomes
)

// String returns the outcome as the value of a label.
func (o Outcome) String() string {
	return [Outcomes]string{"delivered", "empty", "superseded", "expired", "overflowed"}[o]
}

// IsLoss reports whether the receiver should have got the notification, and never will.
func (o Outcome) IsLoss() bool { return o == Expired || o == Overflowed }

// QueueStatus is a node's view of the webhook's queue. Silenced alerts do not count.
type QueueStatus struct {
	Backlog   int           // notifications that this node owes
	OldestAge time.Duration // of those
	Overdue   int           // firing notifications that any node has owed for minutes, as of a minute ago at most
	Failure   error         // why the last attempt for one of this node's notifications failed, or nil
	Counts    [Outcomes]uint64
	SinceLoss time.Duration // since the last outcome that IsLoss, if there was any
}
