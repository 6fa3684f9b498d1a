package outbound

import "github.com/raftmetrics/raftmetrics/domain/ownership"

// Ownership assigns each target and rule group to one node that can do its work. All methods return immediately and
// are safe for concurrent use.
type Ownership interface {
	// Offer replaces the tasks of a kind for which this node has a usable configuration. It affects Owns immediately,
	// and other nodes within about a second. The caller keeps ids.
	Offer(kind ownership.Kind, ids []uint64)
	// Owns reports whether this node is to do the task now. While ownership moves, a task may have two owners or none
	// for a moment. A task that no node offers has an owner too, which cleans up after it.
	Owns(t ownership.Task) bool
	// Changed returns a channel that is closed when the results of Owns may have changed.
	Changed() <-chan struct{}
	// Unassigned reports whether there are configured tasks of a kind that no node can do at the moment.
	Unassigned(kind ownership.Kind) bool
}
