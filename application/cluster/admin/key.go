package admin

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// keyChangeMax bounds the wait until all nodes have a new key. It takes each of them two heartbeats.
const keyChangeMax = 10 * time.Second

var errKeyChanging = fault.New(fault.Unavailable, "key_changing", "the cluster's key is still being changed")

// ChangeKey implements inbound.Cluster. lead.Balancer ends the change.
func (s *Service) ChangeKey(ctx context.Context) (inbound.KeyChange, error) {
	state, err := s.state()
	if err != nil {
		return inbound.KeyChange{}, err
	}
	if s.isSingle(state) {
		return inbound.KeyChange{}, errSingleNode
	}
	began := state.Keys().Epoch
	if state.Keys().Next.IsZero() {
		if err := s.propose(ctx, meta.Command{NextKey: s.newKey()}); err != nil && fault.KindOf(err) != fault.Conflict {
			return inbound.KeyChange{}, err
		}
		began++
	}
	err = s.awaitViewFor(ctx, keyChangeMax, func(state *cluster.State) bool {
		keys := state.Keys()
		return keys.Epoch >= began && keys.Next.IsZero()
	}, errKeyChanging)
	if !errors.Is(err, errKeyChanging) {
		return inbound.KeyChange{}, err
	}
	_, reports, err := s.reports(ctx)
	if err != nil {
		return inbound.KeyChange{}, err
	}
	return inbound.KeyChange{Pending: true, WaitsFor: unreachableNodes(reports)}, nil
}

func unreachableNodes(reports []outbound.HeardReport) []cluster.NodeID {
	var silent []cluster.NodeID
	for _, r := range reports {
		if r.Age > lead.SilentAfter {
			silent = append(silent, r.Node)
		}
	}
	return silent
}

func (s *Service) newKey() (key cluster.SharedKey) {
	for i := 0; i < len(key); i += 8 {
		binary.LittleEndian.PutUint64(key[i:], s.Entropy.Uint64())
	}
	return key
}
