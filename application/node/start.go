package node

import (
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// AdvertisedAddress returns the address at which other nodes should reach a node that has none configured and listens
// at listen. That is the address that its cluster uses, unless the listener has moved since. Otherwise it is listen,
// with hostname in place of an unspecified IP address.
func AdvertisedAddress(m outbound.Membership, listen, hostname string) string {
	if m.Address != "" && isStillValid(m, listen) {
		return m.Address
	}
	if at, err := netip.ParseAddrPort(listen); err == nil && at.Addr().IsUnspecified() {
		return net.JoinHostPort(hostname, strconv.Itoa(int(at.Port())))
	}
	return listen
}

// isStillValid reports whether the address that the node had in its cluster is valid while the node listens at listen.
// Earlier versions did not store where the node listened, and gave single nodes addresses that no other machine can
// reach.
func isStillValid(m outbound.Membership, listen string) bool {
	if m.Listen != "" {
		return m.Listen == listen
	}
	known, err := netip.ParseAddrPort(m.Address)
	if err != nil {
		return true // a name
	}
	return m.Address == listen || !known.Addr().IsLoopback() && !known.Addr().IsUnspecified()
}

// Recovery is how a node continues whose Raft log is lost or corrupt.
type Recovery uint8

// The kinds of recovery.
const (
	// Rejoin quarantines the node's data, and has it wait to be adopted in a new incarnation: its replicas have lost
	// their votes and must not run again.
	Rejoin Recovery = iota
	// NewLog sets the log aside, and starts a new one that continues the data in the shard files.
	NewLog
)

var errLogNeeded = fault.New(fault.Corrupt, "log_lost",
	"the Raft log in DATA_DIR is lost or corrupt, and with it the samples and deletions that were not in the shard "+
		"files yet: mostly those of the last hour. Restore the whole DATA_DIR from a backup, or start once "+
		"with RECOVER_WITHOUT_LOG=true to continue with what the shard files hold")

var errOnlyReplica = fault.New(fault.Corrupt, "log_lost",
	"the Raft log in DATA_DIR is lost or corrupt, and this node has the only replica of a shard, so no other node can "+
		"repair it. Keep DATA_DIR, stop all nodes, and run raftmetrics recover on their data directories")

// RecoveryFor chooses the recovery of a node that lost its log by cause. A node with the only replica of a shard gets
// Corrupt (log_lost), unless it is a single node whose operator has accepted the loss of samples.
func RecoveryFor(self cluster.Node, state *cluster.State, acceptLoss bool, cause error) (Recovery, error) {
	if self.Role() == cluster.Embedded {
		if acceptLoss {
			return NewLog, nil
		}
		return NewLog, errLogNeeded.WithCause(cause)
	}
	isLocal := func(r cluster.Replica) bool { return r.Node == self.ID() }
	for _, id := range state.Blueprint().Shards.All() {
		p := state.Shard(id)
		if len(p.Replicas) == 1 && slices.ContainsFunc(slices.Concat(p.Replicas, p.Departing), isLocal) {
			return Rejoin, errOnlyReplica.WithCause(cause)
		}
	}
	return Rejoin, nil
}
