package rule

import "time"

// Stall describes a group that is not being evaluated.
type Stall struct {
	Group  Key
	For    time.Duration // since its last progress
	Reason string
}
