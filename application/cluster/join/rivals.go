package join

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// rivalInterval is the time between two rounds of Rivals.
	rivalInterval = 2 * time.Second
	// rivalKept is how long a second cluster counts after the last contact with it.
	rivalKept = 10 * time.Second
	// rivalReason is the rejection by which a node learns of the other cluster. Nodes compare it, so it is fixed.
	rivalReason = "this node has the name and the address of a member of another cluster"
	// rivalRemedy ends the messages on both sides.
	rivalRemedy = "; stop the nodes of the cluster that was not meant, keep their DATA_DIR for raftmetrics recover, " +
		"and start them with the right one, or with an empty one and the other nodes in WORKER_HOSTS"
)

// RivalsConfig is what Rivals needs.
type RivalsConfig struct {
	Hosts    []string // addresses from WORKER_HOSTS and CONTROL_HOSTS; may be empty
	View     outbound.ClusterView
	Locator  outbound.Locator
	Contact  outbound.Recruiter
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.TaskObserver
	// Recovered is that of outbound.Membership.
	Recovered bool
}

// Rivals finds two clusters where one was meant: a node of another cluster has the name and the address of a member.
// It runs on every member, because the missing one may have cost the meta group its quorum. It is safe for concurrent
// use.
type Rivals struct {
	c     RivalsConfig
	found atomic.Pointer[sighting] // of a member's place that another cluster has taken
	heard atomic.Pointer[sighting] // of a cluster that misses this node
}

type sighting struct {
	message string
	at      time.Duration // monotonic
}

// NewRivals returns a Rivals that begins to search with Run.
func NewRivals(c RivalsConfig) *Rivals { return &Rivals{c: c} }

// Run takes a round every rivalInterval until ctx ends.
func (r *Rivals) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.c.Timer.After(rivalInterval):
			r.Round(ctx)
		}
	}
}

// Round contacts the address of each unreachable member.
func (r *Rivals) Round(ctx context.Context) {
	var calls sync.WaitGroup
	for _, n := range r.c.View.State().Nodes() {
		if reachable, _, probed := r.c.Locator.Contact(n.ID()); probed && !reachable {
			calls.Go(func() { r.inspect(ctx, n) })
		}
	}
	calls.Wait()
}

// inspect finds out whether another cluster has taken the member's place, and tells it so.
func (r *Rivals) inspect(ctx context.Context, member cluster.Node) {
	ctx, cancel := context.WithTimeout(ctx, ContactMax)
	defer cancel()
	who, err := r.c.Contact.Introduce(ctx, member.Address())
	if err != nil || who.Node != member.ID() || who.ClusterID == "" || who.ClusterID == r.clusterID() {
		return
	}
	r.found.Store(r.sight("node %s at %s belongs to cluster %s, and not to this one, %s",
		who.Node, member.Address(), who.ClusterID, r.clusterID()))
	if err := r.c.Contact.Reject(ctx, member.Address(), rivalReason); err != nil && ctx.Err() == nil {
		r.c.Observer.TaskFailed("tell "+member.Address()+" of this cluster", err)
	}
}

// Hear records a rejection if the Rivals of another cluster has sent it, and reports whether that is so.
func (r *Rivals) Hear(rejection Rejection) bool {
	if rejection.Reason != rivalReason || rejection.ClusterID == r.clusterID() {
		return false
	}
	r.heard.Store(r.sight("this node belongs to cluster %s, but %s at %s knows it as a member of cluster %s",
		r.clusterID(), rejection.By.ID(), rejection.By.Address(), rejection.ClusterID))
	return true
}

// Find returns the message of the problem, or "" if there is no second cluster. It does not block.
func (r *Rivals) Find() string { return cmp.Or(r.recent(r.heard.Load()), r.recent(r.found.Load())) }

// Err returns why this node serves no samples, or nil. That is so if it is missed by a cluster, and is alone in its own
// without hosts, from which it could have learned of the first. A larger or a recovered cluster keeps serving, since
// the other one may be the remains of its predecessor.
func (r *Rivals) Err() error {
	message := r.recent(r.heard.Load())
	if message == "" || r.c.Recovered || len(r.c.Hosts) > 0 || len(r.c.View.State().Nodes()) > 1 {
		return nil
	}
	return fault.New(fault.Unavailable, "second_cluster", message)
}

func (r *Rivals) clusterID() string { return r.c.View.State().Blueprint().ClusterID }

func (r *Rivals) sight(format string, args ...any) *sighting {
	message := "there are two clusters: " + fmt.Sprintf(format, args...) + rivalRemedy
	return &sighting{message: message, at: r.c.Clock.Monotonic()}
}

func (r *Rivals) recent(s *sighting) string {
	if s == nil || r.c.Clock.Monotonic()-s.at > rivalKept {
		return ""
	}
	return s.message
}
