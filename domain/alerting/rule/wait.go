package rule

import "time"

// Wait says why the evaluations of a group are postponed. The zero value means that they are not.
type Wait struct {
	// Selector selects pushed series that have not returned after an outage, and Deadline is when the group continues
	// without them.
	Selector string
	Deadline time.Time
	// Group has yet to record results that the group reads.
	Group Key
}

// IsZero reports whether the group does not wait.
func (w Wait) IsZero() bool { return w == Wait{} }

// IsForGroup reports whether the group waits for another group, and not for clients.
func (w Wait) IsForGroup() bool { return w.Group != Key{} }
