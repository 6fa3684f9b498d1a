package raftlog

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

// groupBounds returns the first possible key of a Raft group's records and the first key after them.
func groupBounds(group multiraft.GroupID) (start, end []byte) {
	return appendKey(nil, group, 0), appendKey(nil, group, 0xff)
}

// Groups returns the Raft groups that have a log here, with the ids of their replicas.
func (s *Store) Groups() (_ map[multiraft.GroupID]uint64, err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{UpperBound: appendKey(nil, storeGroup, 0)})
	if err != nil {
		return nil, asFault(err)
	}
	defer func() { err = errors.Join(err, asFault(it.Close())) }()
	groups := map[multiraft.GroupID]uint64{}
	for valid := it.First(); valid; {
		group := multiraft.GroupID(binary.BigEndian.Uint64(it.Key()))
		state, err := s.state(group)
		if err != nil {
			return nil, err
		}
		groups[group] = state.Identity.ReplicaID
		valid = it.SeekGE(appendKey(nil, group+1, 0))
	}
	return groups, asFault(it.Error())
}
