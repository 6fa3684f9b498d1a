package multiraft

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Node runs the replicas of one process. Its methods are safe for concurrent use. Requests are served while Run is
// running.
type Node struct {
	cfg Config

	changing sync.Mutex // held while a replica is added or removed
	groups   atomic.Pointer[groupSet]

	ready    chan *group // Raft groups with events, each at most once
	out      outgoing
	toApply  chan *group // Raft groups with entries to apply, each at most once
	log      logWriter
	loads    chan pendingLoad // at most one of each Raft group
	makes    chan *group      // Raft groups that need a new snapshot, each at most once
	renewals chan *group      // Raft groups that offered a snapshot, each at most once
	fetches  chan *group      // Raft groups that were offered a snapshot, each at most once

	leaderChanges chan struct{}

	fail context.CancelCauseFunc // ends the run with an error

	incarnations atomic.Uint64 // the last one of any replica

	tickets  atomic.Uint64
	stopping atomic.Bool
	inFlight atomic.Int64  // proposals without a result yet
	idle     chan struct{} // signaled when inFlight falls to 0 while stopping
}

// groupsMax bounds the Raft groups of one node: all shards and the meta group.
const groupsMax = shard.CountMax + 1

// ApplyError is the error of a Run that ended because a state machine failed.
type ApplyError struct {
	Group GroupID
	Err   error
}

// Error implements error.
func (e *ApplyError) Error() string { return fmt.Sprintf("apply to %s: %v", e.Group, e.Err) }

// Unwrap returns the state machine's error.
func (e *ApplyError) Unwrap() error { return e.Err }

// New recovers every replica from its log, and creates new ones in one durable write. An error of kind Corrupt names
// the shard whose log and state contradict each other.
func New(cfg Config) (*Node, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	n := &Node{
		cfg:   cfg,
		ready: make(chan *group, groupsMax), toApply: make(chan *group, groupsMax),
		makes: make(chan *group, groupsMax), renewals: make(chan *group, groupsMax),
		fetches: make(chan *group, groupsMax), loads: make(chan pendingLoad, groupsMax),
		idle: make(chan struct{}, 1), leaderChanges: make(chan struct{}, 1),
	}
	n.log.init(n)
	n.groups.Store(newGroupSet(nil))
	replicas := make([]replicaSpec, len(cfg.Shards))
	for i, s := range cfg.Shards {
		replicas[i] = n.shardSpec(s)
	}
	if cfg.Meta != nil {
		replicas = append(replicas, metaSpec(*cfg.Meta))
	}
	if err := n.start(replicas); err != nil {
		return nil, err
	}
	return n, nil
}

// Run drives the replicas until ctx ends or a failure requires a restart of the process. It returns that failure, which
// is an *ApplyError if a state machine failed. When ctx ends it rejects new proposals, waits up to StopTimeout for
// those in flight, and returns nil after its last goroutine has exited. Call it once.
func (n *Node) Run(ctx context.Context) error {
	running, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	n.fail = cancel
	var workers sync.WaitGroup
	for range n.cfg.Workers {
		workers.Go(func() { n.stepGroups(running) })
		workers.Go(func() { n.applyGroups(running, &workers) })
	}
	workers.Go(func() { n.log.run(running) })
	workers.Go(func() { n.loadEntries(running) })
	workers.Go(func() { n.tickGroups(running) })
	if n.cfg.Snapshots != nil {
		workers.Go(func() { n.makeSnapshots(running) })
		workers.Go(func() { n.renewSnapshots(running) })
		workers.Go(func() { n.fetchSnapshots(running) })
	}
	select {
	case <-ctx.Done():
		n.drain(running)
	case <-running.Done():
	}
	n.stopping.Store(true)
	cancel(errStopped)
	workers.Wait()
	n.changing.Lock()
	defer n.changing.Unlock()
	for _, g := range n.groups.Load().list {
		g.close()
	}
	if cause := context.Cause(running); !errors.Is(cause, errStopped) {
		return cause
	}
	return nil
}

var errStopped = errors.New("replication stopped")

// drain waits for the proposals in flight.
func (n *Node) drain(running context.Context) {
	n.stopping.Store(true)
	timeout := n.cfg.Timer.After(n.cfg.StopTimeout)
	for n.inFlight.Load() > 0 {
		select {
		case <-n.idle:
		case <-timeout:
			return
		case <-running.Done():
			return
		}
	}
}

// LeaderChanges returns a channel, for one receiver, that is signaled when a replica gains or loses a leader.
func (n *Node) LeaderChanges() <-chan struct{} { return n.leaderChanges }
