package member

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// syncRetryWait is the pause before ReplicaSync retries what failed.
const syncRetryWait = time.Second

// ReplicaSync creates and destroys replicas until this node has those that the cluster state places on it.
//
// It stores each state before it acts on it. Otherwise a node could destroy a replica, restart with an older state
// that still wants the replica, and create it again with an empty log under an id that has already voted.
type ReplicaSync struct {
	self     cluster.NodeID
	view     *meta.View
	replicas outbound.ReplicaManager
	store    outbound.StateStore
	timer    outbound.Timer
	observer outbound.TaskObserver
	saved    atomic.Uint64 // the epoch of the last stored state; only Reconcile changes it
}

// NewReplicaSync returns the ReplicaSync of the node self. It begins with Run.
func NewReplicaSync(
	self cluster.NodeID, view *meta.View, replicas outbound.ReplicaManager, store outbound.StateStore,
	timer outbound.Timer, observer outbound.TaskObserver,
) *ReplicaSync {
	return &ReplicaSync{self: self, view: view, replicas: replicas, store: store, timer: timer, observer: observer}
}

// Run reconciles after every change of the cluster state until ctx ends, and retries what failed.
func (s *ReplicaSync) Run(ctx context.Context) error {
	for {
		changed := s.view.Changed()
		var retry <-chan time.Time
		if err := s.Reconcile(ctx); err != nil && ctx.Err() == nil {
			s.observer.TaskFailed("start and destroy replicas", err)
			retry = s.timer.After(syncRetryWait)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		}
	}
}

// Reconcile starts the replicas that are placed here and destroys those that are neither placed here nor departing.
// A departing replica keeps running until its Raft group has settled without it, because its vote may be needed until
// then. If one replica fails, the others are still handled. Calls must be serial.
func (s *ReplicaSync) Reconcile(ctx context.Context) error {
	state := s.view.State()
	if state == nil {
		return nil
	}
	if err := s.save(state); err != nil {
		return err
	}
	var errs []error
	for group, id := range s.replicas.Replicas() {
		p := state.Placement(group)
		if node, known := p.Locate(id); !known || node != s.self {
			if err := s.replicas.Destroy(ctx, group); err != nil {
				errs = append(errs, fmt.Errorf("destroy replica of %s: %w", group, err))
			}
			continue
		}
		if _, wanted := p.On(s.self); !wanted {
			if err := s.replicas.Start(ctx, group, id, nil); err != nil {
				errs = append(errs, fmt.Errorf("start departing replica of %s: %w", group, err))
			}
		}
	}
	errs = append(errs, s.start(ctx, cluster.MetaGroup(), state.Meta()))
	for i := range state.Blueprint().Shards.Count() {
		errs = append(errs, s.start(ctx, cluster.ShardGroup(shard.ID(i)), state.Shard(shard.ID(i))))
	}
	return errors.Join(errs...)
}

// Stored returns the epoch of the last state that it has stored, 0 before the first one. It is safe for concurrent use.
func (s *ReplicaSync) Stored() uint64 { return s.saved.Load() }

// save stores the state unless it is stored already.
func (s *ReplicaSync) save(state *cluster.State) error {
	if s.saved.Load() == state.Epoch() {
		return nil
	}
	encoded, err := meta.EncodeState(state)
	if err != nil {
		return err
	}
	if err := s.store.SaveState(encoded); err != nil {
		return fmt.Errorf("store the cluster state: %w", err)
	}
	s.saved.Store(state.Epoch())
	return nil
}

// start starts the replica that the placement has on this node, if it has one.
func (s *ReplicaSync) start(ctx context.Context, group cluster.RaftGroup, p cluster.Placement) error {
	replica, wanted := p.On(s.self)
	if !wanted {
		return nil
	}
	var founding []cluster.ReplicaID
	if p.Epoch == 1 {
		for _, r := range p.Replicas {
			founding = append(founding, r.ID)
		}
	}
	if err := s.replicas.Start(ctx, group, replica.ID, founding); err != nil {
		return fmt.Errorf("start replica of %s: %w", group, err)
	}
	return nil
}

// Corrupt implements SyncStatus.
func (s *ReplicaSync) Corrupt() []cluster.RaftGroup { return s.replicas.Corrupt() }
