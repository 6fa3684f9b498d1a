package outbound

import "github.com/raftmetrics/raftmetrics/domain/shard"

// QuarantineKind says what a node has set aside, and thereby when it may be removed.
type QuarantineKind uint8

// The kinds of quarantined data.
const (
	// QuarantinedUnique may hold acknowledged writes that no replica has. Only the operator removes it.
	QuarantinedUnique QuarantineKind = iota
	// QuarantinedLog is a Raft log that the operator has given up. Only the operator removes it.
	QuarantinedLog
	// QuarantinedReplica is a former replica of one shard of the node's cluster.
	QuarantinedReplica
	// QuarantinedNode is the Raft log and the records of a former incarnation. Its Path contains its replicas, which
	// are listed separately.
	QuarantinedNode
)

// Quarantined is a directory that a node has set aside.
type Quarantined struct {
	Kind  QuarantineKind
	Path  string   // relative to the data directory
	Shard shard.ID // of a QuarantinedReplica
	Bytes int64    // on disk, without what is listed separately
}

// Quarantine holds the data that a node no longer runs, for disaster recovery.
type Quarantine interface {
	// Quarantined lists all of it.
	Quarantined() ([]Quarantined, error)
	// RemoveQuarantined deletes one directory with everything in it.
	RemoveQuarantined(q Quarantined) error
}
