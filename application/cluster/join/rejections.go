package join

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// rejectionsMax bounds the rejections that a Newcomer remembers.
const rejectionsMax = 32

// Rejection is why another node does not add this one to its cluster.
type Rejection struct {
	By        cluster.Node
	ClusterID string // By's cluster; "" before it is founded
	Reason    string // human-readable
}

// rejections remembers why other nodes rejected this one. It is safe for concurrent use.
type rejections struct {
	mu struct {
		sync.Mutex
		reason string // the last one while the node belonged to no cluster
		known  map[Rejection]struct{}
	}
}

// Reject records a rejection by another node. It reports whether the rejection is worth a log line: nodes repeat
// them, and one by the node's own cluster is out of date.
func (n *Newcomer) Reject(r Rejection) bool {
	own := n.c.Keyring.ClusterID()
	if own != "" && own == r.ClusterID {
		return false
	}
	return n.rejections.add(r, own == "")
}

func (s *rejections) add(r Rejection, waits bool) (added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if waits {
		s.mu.reason = r.Reason
	}
	if _, known := s.mu.known[r]; known {
		return false
	}
	if s.mu.known == nil || len(s.mu.known) >= rejectionsMax {
		s.mu.known = map[Rejection]struct{}{}
	}
	s.mu.known[r] = struct{}{}
	return true
}

// clear forgets the rejections: the node joined a cluster.
func (s *rejections) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.reason, s.mu.known = "", nil
}

// after returns waiting, followed by the last rejection, if any.
func (s *rejections) after(waiting string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.reason == "" {
		return waiting
	}
	return waiting + "; rejected: " + s.mu.reason
}
