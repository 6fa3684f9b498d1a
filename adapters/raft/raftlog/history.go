package raftlog

import (
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// historyKey is among the store's own records, because earlier releases reject unknown ones of a Raft group. It names
// the replica, because they leave it behind when they destroy one.
func historyKey(group multiraft.GroupID, replica uint64) []byte {
	key := binary.BigEndian.AppendUint64(appendKey(nil, storeGroup, kindHistory), uint64(group))
	return binary.BigEndian.AppendUint64(key, replica)
}

// stageHistory adds the history of w, if it has one, to batch and state.
func stageHistory(batch *pebble.Batch, state *multiraft.LogState, w *multiraft.LogWrite) error {
	if len(w.History) == 0 {
		return nil
	}
	state.History = slices.Clone(w.History)
	value := multiraft.AppendHistory([]byte{recordVersion}, w.History)
	return batch.Set(historyKey(w.Group, state.Identity.ReplicaID), value, nil)
}

// readHistory returns the stored history of a replica, or nil.
func (s *Store) readHistory(group multiraft.GroupID, replica uint64) (shard.History, error) {
	value, found, err := s.get(historyKey(group, replica))
	if err != nil || !found {
		return nil, err
	}
	if err := checkRecord("history", value, 1, false); err != nil {
		return nil, err
	}
	history, ok := multiraft.ParseHistory(value[1:])
	if !ok {
		return nil, corruptf("the history of %s cannot be read", group)
	}
	return history, nil
}
