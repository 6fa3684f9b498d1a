package cluster

import "github.com/raftmetrics/raftmetrics/domain/fault"

// SharedKey is a secret that all nodes of a cluster share. Both ends of a link prove that they hold it. It is never
// shown.
type SharedKey [32]byte

// IsZero reports whether there is no key.
func (k SharedKey) IsZero() bool { return k == SharedKey{} }

// SharedKeys are the keys that nodes accept. During a key rotation there are two, until every member has stored the
// next one, so that no member is locked out however long it was down.
type SharedKeys struct {
	Current SharedKey // zero: the one that the cluster was founded with, which is not in the state
	Next    SharedKey // zero: no rotation is in progress
	Epoch   uint64    // the state's epoch when the last rotation began
}

// Keys returns the keys that the cluster's nodes share.
func (s *State) Keys() SharedKeys { return s.keys }

// BeginKeyChange starts a key rotation, during which nodes also accept next.
func (s *State) BeginKeyChange(next SharedKey) error {
	if next.IsZero() {
		return fault.New(fault.Invalid, "invalid_key", "the cluster's key is empty")
	}
	if !s.keys.Next.IsZero() {
		return fault.New(fault.Conflict, "key_changing", "the cluster's key is being changed already")
	}
	s.epoch++
	s.keys.Next, s.keys.Epoch = next, s.epoch
	return nil
}

// EndKeyChange completes the rotation that began at epoch, so that nodes accept only its new key.
func (s *State) EndKeyChange(epoch uint64) error {
	if s.keys.Next.IsZero() || s.keys.Epoch != epoch {
		return fault.New(fault.Conflict, "key_changed", "this change of the cluster's key has ended already")
	}
	s.epoch++
	s.keys.Current, s.keys.Next = s.keys.Next, SharedKey{}
	return nil
}
