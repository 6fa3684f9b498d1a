package member

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// heartbeatInterval is the time between two reports.
	heartbeatInterval = time.Second
	// startInterval replaces it until the node has the cluster time, for which writes wait, but for at most startMax.
	startInterval = 100 * time.Millisecond
	startMax      = 10 * time.Second
	// electionRounds is how many rounds may fail before an error is logged: the meta group may be electing a leader.
	electionRounds = 3
	// reportMax bounds one call with a report.
	reportMax = 2 * time.Second
	// slowReportMax replaces it once reports keep timing out for longer than an election. A reply may carry the cluster
	// state, whose megabytes would otherwise never arrive over a narrow link.
	slowReportMax = 30 * time.Second
	// refreshWait is how long a requested report waits for further requests. It bounds the number of reports.
	refreshWait = 20 * time.Millisecond
	// refreshMax bounds Refresh, which takes up to two round trips.
	refreshMax = 1500 * time.Millisecond
	// failedRoundsMax is how many rounds without a response mean that this node is cut off.
	failedRoundsMax = 3
	// timeKept is how long the cluster time keeps advancing while the leader does not know it: a new one has not heard
	// of most nodes yet.
	timeKept = 20 * time.Second
	// replyMaxAge is how long the leader's last reply is trusted on which nodes are unreachable. An election is
	// shorter.
	replyMaxAge = 5 * time.Second
)

// Identity identifies this node in the cluster.
type Identity struct {
	Node        cluster.NodeID
	Incarnation cluster.Incarnation
	Key         cluster.NodeKey
	Role        cluster.Role
	// Address is host:port at which other nodes shall reach the node. It is reported until the cluster state has it.
	// Afterwards the cluster may change it, and the node reports what the state has.
	Address string
}

// Host is the process that a Heartbeat reports on. No method may block for long.
type Host interface {
	// DiskFree returns the free bytes on the disk of the node's data, or nil if it has none or they are unknown.
	DiskFree() *int64
	// Upkeep returns the state of the work on the node's sealed files.
	Upkeep() cluster.Upkeep
	// Listed receives the node's address in the cluster state, once that equals Identity.Address and after each change.
	Listed(address string)
	// Unreached is called when other nodes stop reaching this one at address, and when they reach it again.
	Unreached(address string, unreached bool)
	// Removed is called when the cluster has removed the node.
	Removed()
	// IsReplaceable reports whether another node is proven able to refill this node's corrupt replica of a group.
	IsReplaceable(group cluster.RaftGroup) bool
}

// SyncStatus says how far this node has carried out the cluster state; see ReplicaSync. Its methods return at once.
type SyncStatus interface {
	// Stored returns the epoch of the cluster state that this node has stored.
	Stored() uint64
	// Corrupt returns the Raft groups whose replica on this node is corrupt or has lost data.
	Corrupt() []cluster.RaftGroup
}

var _ outbound.Heartbeat = (*Heartbeat)(nil)

// HeartbeatConfig is what a Heartbeat needs.
type HeartbeatConfig struct {
	Self       Identity
	View       *meta.View
	Peers      outbound.Peers // one of them, perhaps this node, leads the meta group and receives the report
	Search     *meta.Search
	*Replies   // gets the leader's replies
	Replicas   outbound.ReplicaStatus
	Sync       SyncStatus
	Leadership *Leadership // knows which Raft groups have reached their placement
	Locator    outbound.Locator
	Witness    outbound.ClockWitness
	Host       Host
	// Version is the version of this program, for display.
	Version string
	// MakesBackups says that this node has a schedule of backups.
	MakesBackups bool
	// RepairAfter is the time after which the cluster replaces the replicas of an unreachable node.
	RepairAfter time.Duration
	Clock       outbound.Clock
	Timer       outbound.Timer
	Observer    outbound.TaskObserver
}

// Heartbeat reports this node's status to the meta group's leader and keeps what the leader replies. Its methods are
// safe for concurrent use, except Round.
type Heartbeat struct {
	HeartbeatConfig
	listed    string          // the address in the cluster state since that had Self.Address; only Round uses it
	searches  int             // rounds that looked for the leader outside the meta group; only Round uses it
	timeouts  int             // reports that have timed out since one was accepted; only Round uses it
	unreached bool            // by the leader's last reply; only Round uses it
	requested chan chan error // by Refresh; each inner channel is buffered for the result
	removed   atomic.Bool
	mu        struct {
		sync.Mutex
		silent       []cluster.NodeID // by the leader's last reply
		failedRounds int              // consecutive rounds in which no other node responded
		// why the leader or all others reject this node's reports, "" if the leader accepts them
		rejection string
		confirmed metric.Timestamp // for the next report, unless it is 0
		repairs   map[shard.ID]repair
	}
}

// NewHeartbeat returns a heartbeat that begins with Run.
func NewHeartbeat(c HeartbeatConfig) *Heartbeat {
	return &Heartbeat{HeartbeatConfig: c, requested: make(chan chan error)}
}

// Run sends a report every heartbeatInterval, and when Refresh requests one, until ctx ends.
func (h *Heartbeat) Run(ctx context.Context) error {
	var waiting []chan error
	began := h.Clock.Monotonic()
	for failed := 0; ; {
		err := h.Round(ctx)
		for _, done := range waiting {
			done <- err
		}
		interval := startInterval
		if h.hasHadTime() || h.Clock.Monotonic()-began >= startMax {
			interval = heartbeatInterval
			failed++
		}
		if err == nil {
			failed = 0
		}
		if failed > electionRounds && ctx.Err() == nil {
			h.Observer.TaskFailed("report to the meta group's leader", err)
		}
		var more bool
		waiting, more = h.pause(ctx, interval)
		if !more {
			return nil
		}
	}
}

// pause waits until the next report is due. It returns the callers that wait for that report, and false if ctx ended.
func (h *Heartbeat) pause(ctx context.Context, interval time.Duration) (waiting []chan error, more bool) {
	due := h.Timer.After(interval)
	for {
		select {
		case <-ctx.Done():
			return nil, false
		case <-due:
			return waiting, true
		case done := <-h.requested:
			waiting = append(waiting, done)
			if len(waiting) == 1 {
				due = h.Timer.After(refreshWait)
			}
		}
	}
}

// Refresh sends a report now and waits for the reply. Afterwards the view is at least as new as the leader's was when
// Refresh was called. It returns an error if no leader accepted the report, or not in time.
func (h *Heartbeat) Refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshMax)
	defer cancel()
	done := make(chan error, 1)
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case h.requested <- done:
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case err := <-done:
		return err
	}
}

// Round sends one report. It tries the members of the meta group in turn until the leader accepts the report.
func (h *Heartbeat) Round(ctx context.Context) error {
	state := h.View.State()
	if state == nil {
		return nil
	}
	defer h.watchRepairs()
	report := h.report(state)
	var reply outbound.ReportReply
	rejection := ""                   // by a node that may not be the leader
	called, responded := false, false // other members of the meta group
	defer func() { h.countRound(!called || responded) }()
	_, err := h.Search.Round(state, func(node cluster.NodeID) (err error) {
		reply, err = h.send(ctx, node, report)
		if node != h.Self.Node && slices.Contains(state.MetaNodes(), node) {
			called, responded = true, responded || wasReached(err)
		}
		if err != nil && (isCertain(err) || fault.KindOf(err) == fault.Forbidden) {
			rejection = fault.From(err).Message()
		}
		return err
	}, isCertain, h.outsider(state)...)
	if err == nil {
		responded = true
		return h.accept(reply)
	}
	if fault.KindOf(err) == fault.NotFound {
		h.removed.Store(true)
		h.Host.Removed()
	}
	if rejection != "" {
		h.setRejection(rejection)
	}
	h.suspectAll(state)
	return err
}

// isCertain reports whether a report was rejected for a reason that no other node would see differently.
func isCertain(err error) bool {
	return fault.KindOf(err) == fault.Conflict || fault.KindOf(err) == fault.NotFound
}

// IsRemoved reports whether the cluster has responded that this node is no longer a member.
func (h *Heartbeat) IsRemoved() bool { return h.removed.Load() }

// suspectAll has this node probe the others itself, because no leader reports on them.
func (h *Heartbeat) suspectAll(state *cluster.State) {
	for _, n := range state.Nodes() {
		if n.ID() != h.Self.Node {
			h.Locator.Suspect(n.ID())
		}
	}
}

// report describes this node as of now.
func (h *Heartbeat) report(state *cluster.State) outbound.NodeReport {
	r := outbound.NodeReport{
		Node: h.Self.Node, Incarnation: h.Self.Incarnation, Key: h.Self.Key, Role: h.Self.Role,
		Address:     h.address(state),
		Relocations: h.Locator.Relocations(), Version: h.Version, FormatLevel: meta.FormatLevel(),
		Epoch: h.Sync.Stored(), Settled: h.Leadership.Settled(), Shards: h.Replicas.Shards(),
		DiskFree: h.Host.DiskFree(), Upkeep: h.Host.Upkeep(), MakesBackups: h.MakesBackups,
		Witness: h.Witness.Seen(), Confirmed: h.takeConfirmed(),
	}
	for _, group := range h.Sync.Corrupt() {
		// A replica whose placement is changing may be replaced already. It is reported later, if it is still there.
		if p := state.Placement(group); p.Settled && h.Host.IsReplaceable(group) {
			r.Corrupt = append(r.Corrupt, outbound.CorruptReplica{Group: group, Epoch: p.Epoch})
		}
	}
	return r
}

// address returns the address to report.
func (h *Heartbeat) address(state *cluster.State) string {
	if self, member := state.Node(h.Self.Node); member && h.listed != "" {
		return self.Address()
	}
	return h.Self.Address
}

// outsider returns a node outside the meta group, while no leader is known. They take turns: one may have joined the
// group while this node was down.
func (h *Heartbeat) outsider(state *cluster.State) []cluster.NodeID {
	if h.HasLeader() {
		return nil
	}
	members := state.MetaNodes()
	others := slices.DeleteFunc(slices.Clone(state.Nodes()), func(n cluster.Node) bool {
		return n.ID() == h.Self.Node || slices.Contains(members, n.ID())
	})
	if len(others) == 0 {
		return nil
	}
	h.searches++
	return []cluster.NodeID{others[h.searches%len(others)].ID()}
}

func (h *Heartbeat) send(
	ctx context.Context, node cluster.NodeID, report outbound.NodeReport,
) (outbound.ReportReply, error) {
	limit := reportMax
	if h.timeouts >= 2*electionRounds { // A round calls up to two other members of the meta group.
		limit = slowReportMax
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	sent := h.Clock.Monotonic()
	report.Clock, _ = metric.TimestampOf(h.Clock.Now()) // A clock outside the range of timestamps is not reported.
	reply, err := h.Peers.At(node).Report(ctx, report)
	switch {
	case err == nil, limit == slowReportMax && ctx.Err() != nil:
		h.timeouts = 0
	case ctx.Err() != nil:
		h.timeouts++
	}
	if reply.Clock != 0 {
		// A time that seems early by no more than the round trip may have been delayed, and so sets nothing back.
		roundTrip := metric.Timestamp((h.Clock.Monotonic() - sent).Microseconds())
		expected := cmp.Or(h.Times().Cluster, report.Clock+roundTrip)
		reply.Clock += min(max(expected-reply.Clock, 0), roundTrip)
		reply.ClockLate = max(reply.ClockLate, reply.Clock)
	}
	return reply, err
}

// wasReached reports whether the other node was reached, whatever it returned.
func wasReached(err error) bool {
	return err == nil || errors.Is(err, outbound.ErrNotProposed) || isCertain(err)
}

// accept stores the leader's reply.
func (h *Heartbeat) accept(reply outbound.ReportReply) (err error) {
	var state *cluster.State
	if reply.State != nil {
		state, err = meta.DecodeState(reply.State)
		if err != nil {
			state = nil
		}
	}
	h.mu.Lock()
	h.mu.silent, h.mu.rejection = reply.Silent, ""
	h.record(reply, state, h.View)
	h.mu.Unlock()
	if err != nil {
		return err
	}
	h.checkAddress(reply)
	return nil
}

// checkAddress finds out whether the cluster has this node's address, and whether it works. The view must be as new as
// the leader's reply.
func (h *Heartbeat) checkAddress(reply outbound.ReportReply) {
	self, member := h.View.State().Node(h.Self.Node)
	if !member {
		return
	}
	if address := self.Address(); address != h.listed && (h.listed != "" || address == h.Self.Address) {
		h.listed = address
		h.Host.Listed(address)
	}
	if h.unreached != reply.Unreached {
		h.unreached = reply.Unreached
		h.Host.Unreached(self.Address(), h.unreached)
	}
}

func (h *Heartbeat) setRejection(reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.rejection = reason
}

func (h *Heartbeat) countRound(responded bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.failedRounds++
	if responded {
		h.mu.failedRounds = 0
	}
}
