package remotewrite

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// SenderHeader has the SenderID of the cluster that sends a request. By it a cluster recognizes its own requests, also
// behind a load balancer.
const SenderHeader = "X-Raftmetrics-Sender"

// ErrOwnSamples rejects a request that a cluster has sent to itself. The response repeats SenderHeader.
var ErrOwnSamples = fault.New(fault.Conflict, "own_samples",
	"this cluster has sent the request to itself; remove the entry from its remote_write")

// SenderID identifies a cluster without revealing its ID.
func SenderID(clusterID string) string {
	sum := sha256.Sum256([]byte(SenderHeader + clusterID))
	return hex.EncodeToString(sum[:16])
}
