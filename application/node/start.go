package node

import (
	"net"
	"net/netip"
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
	// Rejoin deletes the node's data, and has it wait to be adopted in a new incarnation: its replicas have lost their
	// votes and must not run again.
	Rejoin Recovery = iota
	// NewLog sets the log aside, and starts a new one that continues the data in the shard files.
	NewLog
)

var errLogNeeded = fault.New(fault.Corrupt, "log_lost",
	"the Raft log in DATA_DIR is lost or corrupt, and with it the samples that were not in the shard files yet: "+
		"mostly those of the last hour. Restore the whole DATA_DIR from a backup, or start once "+
		"with RECOVER_WITHOUT_LOG=true to continue with what the shard files hold")

// RecoveryFor chooses the recovery of a node that lost its log by cause. A single node has no other replica, so it gets
// Corrupt (log_lost) unless the operator has accepted the loss of samples.
func RecoveryFor(role cluster.Role, acceptLoss bool, cause error) (Recovery, error) {
	switch {
	case role != cluster.Embedded:
		return Rejoin, nil
	case acceptLoss:
		return NewLog, nil
	}
	return NewLog, errLogNeeded.WithCause(cause)
}
