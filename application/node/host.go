package node

import (
	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// codeUnreachable is the code of the problem that other nodes cannot connect to this one.
const codeUnreachable = "unreachable"

// Host acts on what the meta group's leader says about this node. It is a part of a member.Host.
type Host struct {
	ID       cluster.NodeID
	Listen   string // the address of the listener
	Store    join.Store
	Disk     *health.Disk
	Health   *health.Reporter
	Observer outbound.Observer
	// Removal gets a value when the cluster has removed the node, which must end then. It needs a buffer.
	Removal chan<- struct{}
}

// DiskFree implements member.Host.
func (h *Host) DiskFree() *int64 { return h.Disk.Free() }

// Removed implements member.Host.
func (h *Host) Removed() {
	select {
	case h.Removal <- struct{}{}:
	default: // The node is ending already.
	}
}

// Listed implements member.Host. It stores the node's address in the cluster together with that of the listener, for
// AdvertisedAddress.
func (h *Host) Listed(address string) {
	membership, _, err := h.Store.Membership()
	if err == nil && (membership.Address != address || membership.Listen != h.Listen) {
		membership.Address, membership.Listen = address, h.Listen
		err = h.Store.SaveMembership(membership)
	}
	if err != nil {
		h.Observer.TaskFailed("store this node's address", err)
	}
}

// Unreached implements member.Host. It reports the change in the log and in /health.
func (h *Host) Unreached(address string, unreached bool) {
	if !unreached {
		h.Health.Clear(codeUnreachable)
		h.Observer.NodeReachable(address)
		return
	}
	advice := "other nodes can't reach node " + h.ID.String() + " at " + address +
		"; if this lasts, set ADVERTISE_ADDR to an address that they can reach"
	h.Health.Raise(codeUnreachable, advice)
	h.Observer.NodeUnreachable(advice)
}
