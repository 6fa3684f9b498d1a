// Package health reports the condition of the node: whether it is starting, serving or stopping, which shards it cannot
// reach, and which problems need an operator.
//
// The main type is Reporter, whose Health serves /health and /readyz. Package bootstrap reports the phases of the node
// to it, in this order: Waits while no cluster has accepted the node, Joined, Opened once its replicas are open,
// Stopping. Meanwhile Watch runs a list of checks every second and turns what they find into problems. Raise and Clear
// are for conditions that cannot be polled.
//
// rules.go says what is a problem, and what to do. Failures and Forecast keep the history that rules need: failed
// flushes and compactions, and how fast the disk fills. Inspector has the table of checks, which gives the rules their
// values. Watchdog finds the steps of long-lived loops that hang; see DESIGN.md.
package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.HealthReporter = (*Reporter)(nil)

// shardsShownMax bounds the shards that a message names; Health.Impeded has them all.
const shardsShownMax = 16

// sharedBytesMax bounds a message that other nodes poll.
const sharedBytesMax = 1024

// The phases of a node, in order.
const (
	phaseOpening  int32 = iota // storage and log are being opened
	phaseElecting              // everything is open; some shards have no leader yet
	phaseServing
	phaseStopping
)

// Node identifies the node in reports.
type Node struct {
	ID      string
	Role    string // embedded, control or worker
	Version string // of the program
}

// ClusterStatus is what a member knows of the rest of its cluster. All methods return at once.
type ClusterStatus interface {
	// Cluster returns the cluster's id.
	Cluster() string
	// Rejection returns the reason why the cluster no longer accepts this node as a member, or "".
	Rejection() string
	// Impeded returns the shards that cannot be read or written through this node, ascending, given
	// the status of its own replicas.
	Impeded(own []outbound.ShardStatus) []shard.ID
	// Bypassed reports whether clients had better use other nodes, which serve shards that this one does not reach.
	Bypassed() bool
	// Placed returns the shards of which this node should have a replica, ascending.
	Placed() []shard.ID
	// ShardCount returns how many shards the cluster has.
	ShardCount() int
	// UnderReplicated returns the shards with fewer live replicas than wanted.
	UnderReplicated() []shard.ID
	// Overdue returns the shards whose replicas have been missing, or in transfer, for longer than a repair takes, and
	// since when.
	Overdue() ([]shard.ID, time.Time)
}

// Reporter reports a node's health. It is safe for concurrent use.
type Reporter struct {
	node  Node
	phase atomic.Int32
	clock outbound.Clock
	mu    struct {
		sync.Mutex
		waiting  func() string          // nil: the node does not wait
		around   ClusterStatus          // nil on a node without a cluster
		replicas outbound.ReplicaStatus // nil until the node has opened its data
		problems []inbound.Problem      // oldest first, each code once
		catchUp  catchUp
	}

	diskFailed atomic.Bool // set by DiskMonitor
	resigned   atomic.Bool // set by HangMonitor
}

// New returns a reporter of a node that is starting.
func New(node Node, clock outbound.Clock) *Reporter {
	return &Reporter{node: node, clock: clock}
}

// Raise adds a problem for which nothing is rejected, or changes the message of the one that has this code. It stays
// until Clear. Conditions that can be looked up are better found by a Check.
func (r *Reporter) Raise(code, message string) {
	r.raise(inbound.Problem{Code: code, Message: message})
}

// raise returns the problem, and whether it is new.
func (r *Reporter) raise(p inbound.Problem) (_ inbound.Problem, begins bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.mu.problems {
		if r.mu.problems[i].Code == p.Code {
			p.Since = r.mu.problems[i].Since
			r.mu.problems[i] = p
			return p, false
		}
	}
	p.Since = r.clock.Now()
	r.mu.problems = append(r.mu.problems, p)
	return p, true
}

// Clear removes the problem with this code, if there is one.
func (r *Reporter) Clear(code string) { r.clear(code) }

// clear returns the problem, and whether there was one.
func (r *Reporter) clear(code string) (p inbound.Problem, was bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.mu.problems, func(p inbound.Problem) bool { return p.Code == code })
	if i < 0 {
		return p, false
	}
	p = r.mu.problems[i]
	r.mu.problems = slices.Delete(r.mu.problems, i, i+1)
	return p, true
}

// Degradations returns the messages of the problems that are not informational, by code, for other nodes. A message may
// quote any input, so it is shortened and made valid UTF-8; otherwise it could make the node's whole report fail.
func (r *Reporter) Degradations() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	messages := map[string]string{}
	for _, p := range r.mu.problems {
		if isWrong(p) {
			messages[p.Code] = strings.ToValidUTF8(p.Message[:min(len(p.Message), sharedBytesMax)], "?")
		}
	}
	return messages
}

// Waits marks the node as waiting for the cluster, until Joined. why returns the reason for the status text, as a
// phrase that follows "it". It must not block.
func (r *Reporter) Waits(why func() string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.waiting = why
}

// Attach makes the reports cover the node's replicas, which are opened later than the Reporter begins to serve.
func (r *Reporter) Attach(replicas outbound.ReplicaStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.replicas = replicas
}

func (r *Reporter) statuses() []outbound.ShardStatus {
	r.mu.Lock()
	replicas := r.mu.replicas
	r.mu.Unlock()
	if replicas == nil {
		return nil
	}
	return replicas.Shards()
}

// Joined marks the node as a member of a cluster, which around describes.
func (r *Reporter) Joined(around ClusterStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.waiting, r.mu.around = nil, around
}

// Opened marks all replicas of this node as open. The node counts as started once all of them serve.
func (r *Reporter) Opened() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase.CompareAndSwap(phaseOpening, phaseElecting) {
		r.mu.catchUp.opened = r.clock.Monotonic()
	}
}

// Stopping marks the node as stopping. This is final.
func (r *Reporter) Stopping() { r.phase.Store(phaseStopping) }

// Health implements inbound.HealthReporter.
func (r *Reporter) Health(context.Context) inbound.Health {
	statuses := r.statuses()
	h := inbound.Health{NodeID: r.node.ID, Role: r.node.Role, Version: r.node.Version, Shards: len(statuses)}
	r.mu.Lock()
	waiting, around := r.mu.waiting, r.mu.around
	h.Problems = slices.Clone(r.mu.problems)
	r.mu.Unlock()
	rejection, count, bypassed := "", len(statuses), false
	var awaited []shard.ID
	var openFor time.Duration
	if around != nil {
		count = around.ShardCount()
		h.Problems = append(h.Problems, overdue(around)...)
		rejection, bypassed = around.Rejection(), around.Bypassed()
		h.Cluster, h.UnderReplicated = around.Cluster(), len(around.UnderReplicated())
		awaited, openFor = r.awaited(around, statuses)
		for _, id := range around.Impeded(statuses) {
			h.Impeded = append(h.Impeded, uint32(id))
		}
	} else {
		for _, s := range statuses {
			if !s.Serving {
				h.Impeded = append(h.Impeded, uint32(s.Shard))
			}
		}
	}
	// A long catch-up counts as degraded, not starting, so that no supervisor restarts the node for it.
	if len(h.Impeded) == 0 && (len(awaited) == 0 || openFor > ClusterAfter) {
		r.phase.CompareAndSwap(phaseElecting, phaseServing)
	}
	h.Rejects = len(h.Impeded) > 0 || rejection != "" || slices.ContainsFunc(h.Problems, func(p inbound.Problem) bool {
		return p.Rejects
	})
	switch phase := r.phase.Load(); {
	case phase == phaseStopping:
		h.Status, h.Message = inbound.Stopping, r.node.ID+" is stopping"
	case waiting != nil:
		h.Status, h.Message = inbound.Starting, r.node.ID+" is starting: it "+waiting()
	case phase == phaseOpening:
		h.Status, h.Message = inbound.Starting, r.node.ID+" is starting"
	case phase == phaseElecting && len(h.Impeded) == 0:
		h.Status, h.Message = inbound.Starting, r.node.ID+" is starting: it "+catchingUp(awaited)
	case phase == phaseElecting:
		h.Status = inbound.Starting
		h.Message = fmt.Sprintf("%s is starting: %s without a leader yet", r.node.ID, shardList(h.Impeded))
	case rejection != "":
		h.Status, h.Message = inbound.Degraded, r.node.ID+" is not a member of its cluster any more: "+rejection
	case len(h.Impeded) > 0:
		h.Status = inbound.Degraded
		h.Message = fmt.Sprintf("%s cannot serve reads or writes of %s: no leader is known or reached",
			r.node.ID, shardList(h.Impeded))
	case len(awaited) > 0:
		h.Status, h.Message = inbound.Degraded, r.node.ID+" is not ready: it "+catchingUp(awaited)
	case slices.ContainsFunc(h.Problems, isWrong):
		first := h.Problems[slices.IndexFunc(h.Problems, isWrong)]
		h.Status, h.Message = inbound.Degraded, r.node.ID+" has a problem: "+first.Message
	default:
		h.Status, h.Message = inbound.Healthy, r.node.ID+" is operational"
	}
	serving := h.Status == inbound.Healthy || h.Status == inbound.Degraded
	h.Rejects = h.Rejects || !serving
	h.Ready = serving && rejection == "" && !bypassed && len(awaited) == 0 && (len(h.Impeded) < count || count == 0) &&
		!r.diskFailed.Load() && !r.resigned.Load()
	return h
}

func isWrong(p inbound.Problem) bool { return !p.Informational }

// overdue returns the problem of a repair that does not end.
func overdue(around ClusterStatus) []inbound.Problem {
	ids, since := around.Overdue()
	if len(ids) == 0 {
		return nil
	}
	return []inbound.Problem{{
		Code: "repair_overdue", Since: since,
		Message: "replicas are missing, or do not reach their nodes, of " + NameShards(ids) +
			"; GET /cluster shows which nodes are unreachable: start them again, remove them, or add others",
	}}
}

// NameShards formats shards for a message, such as "shards 1, 4", at most shardsShownMax of them.
func NameShards(ids []shard.ID) string {
	numbers := make([]uint32, len(ids))
	for i, id := range ids {
		numbers[i] = uint32(id)
	}
	return shardList(numbers)
}

// shardList is NameShards for the numbers of shards.
func shardList(ids []uint32) string {
	var b strings.Builder
	b.WriteString("shard")
	if len(ids) != 1 {
		b.WriteByte('s')
	}
	for i, id := range ids {
		if i == shardsShownMax {
			fmt.Fprintf(&b, " and %d more", len(ids)-i)
			break
		}
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, " %d", id)
	}
	return b.String()
}
