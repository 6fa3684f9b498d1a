package target

import (
	"cmp"
	"slices"
	"time"
)

// Destination is the status of an entry of remote_write, for the shards that a node sends. It has no secrets.
type Destination struct {
	Name    string
	URL     string        // scheme and host
	Pending uint64        // samples in the backlog
	Lag     time.Duration // for how long the oldest of them has waited
	Error   string        // why sending is retried, or ""
	Loss    string        // the cause of the last loss if it is recent, or ""
	Lost    Loss          // the total of that loss and of those that led up to it
	// IsBlocked says that Error is about the URL or the credentials. Only the sending node knows it.
	IsBlocked bool

	// The numbers of samples since the node started.
	Sent     uint64
	Repeated uint64 // rejected in a request that the receiver may have accepted before
	Rejected uint64
	Dropped  uint64 // never sent, although they should have been
}

// mergeDestinations adds up the status of each destination, and sorts them by name.
func mergeDestinations(reports []Report) (all []Destination) {
	for _, r := range reports {
		for _, d := range r.Destinations {
			i := slices.IndexFunc(all, func(other Destination) bool { return other.Name == d.Name })
			if i < 0 {
				all = append(all, d)
				continue
			}
			sum := &all[i]
			sum.Pending += d.Pending
			sum.Lag = max(sum.Lag, d.Lag)
			sum.Error = cmp.Or(sum.Error, d.Error)
			sum.Loss = cmp.Or(sum.Loss, d.Loss)
			sum.Lost = sum.Lost.Plus(d.Lost)
			sum.Sent += d.Sent
			sum.Repeated += d.Repeated
			sum.Rejected += d.Rejected
			sum.Dropped += d.Dropped
		}
	}
	slices.SortFunc(all, func(a, b Destination) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
