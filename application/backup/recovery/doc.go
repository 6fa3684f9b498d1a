// Package recovery rebuilds one node from the data directories that survived a disaster.
//
// Add each directory to a Recovery. Survey then finds the best way to rebuild each shard, Show prints that and what may
// be missing, and Fill fills the data directory of a new node. The old directories are not modified.
//
// The rules by which replicas are chosen are in package backup, and the reasons in its DESIGN.md.
package recovery

import (
	"context"
	"io"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// StoppedNode is the data directory of a stopped node. Its methods do not change it.
type StoppedNode interface {
	// Path returns the path of the directory.
	Path() string
	// Diverged returns the shards whose replica the node has marked as diverged.
	Diverged() ([]shard.ID, error)
	// NodeID returns the id of the node.
	NodeID() (string, error)
	// Membership returns the stored membership and whether there is one.
	Membership() (outbound.Membership, bool, error)
	// State returns the newest stored cluster state, nil if there is none.
	State() ([]byte, error)
	// LoadMeta returns the applied state of the meta group, zero if the node was not in it.
	LoadMeta(ctx context.Context) (outbound.AppliedState, error)
	// Logs opens the Raft logs. The owner of the StoppedNode closes them. With an error it may return the part
	// that precedes the damage.
	Logs() (Logs, error)

	// Paths returns the heads that may hold a shard, the valid one first. A lost head is among them if it has left
	// sealed files; ReadFile rejects it.
	Paths(id shard.ID) ([]string, error)
	// ReadFile describes the file of a shard of a cluster, after it has read all of it. It returns Corrupt if the file
	// cannot be used.
	ReadFile(ctx context.Context, path, clusterID string, id shard.ID) (File, error)
	// SalvageFile copies the intact blocks of a file that ReadFile rejects, and returns the path of the copy.
	// Without a usable head it rebuilds one from the sealed files.
	SalvageFile(ctx context.Context, path, clusterID string, id shard.ID) (string, shard.Loss, error)
	// FileBytes returns the size of a head and the sealed files beside it, 0 if it cannot be found out.
	FileBytes(path string) int64
	// OpenFile returns the sealed files that a head lists. data has their content, in that order, and then the head's.
	OpenFile(ctx context.Context, path string) (sealed []shard.SealedFile, data io.ReadCloser, err error)
}

// File is what the file of a shard has.
type File struct {
	Index, Term uint64           // of the newest entry of the shard's log that it contains
	Newest      metric.Timestamp // the greatest timestamp
}

// Logs are the Raft logs of a node's replicas.
type Logs interface {
	// Extent returns which entries the log of a shard has, and whether the node had a replica of the shard.
	Extent(id shard.ID) (outbound.LogExtent, bool, error)
	// History returns the history of the entries that the replica of a shard knew to be committed.
	History(id shard.ID) (shard.History, error)
	// Replay passes apply the entries behind the index after, in order, also those that are not known to be committed.
	// logTime is the log time of the entry at after.
	Replay(id shard.ID, after uint64, logTime time.Duration, apply func([]inbound.Entry) error) error
}

// Builder fills the data directory of a new node.
type Builder interface {
	// PlaceShard makes what StoppedNode.OpenFile returns the content of the same shard.
	PlaceShard(ctx context.Context, id shard.ID, sealed []shard.SealedFile, data io.Reader) error
	// Storage returns the storage of the new node. It opens it at the first call.
	Storage() (outbound.Storage, error)
	// InheritArchive attaches the new cluster to an archive, read-only.
	InheritArchive(state archive.State) error
	// Finish completes the directory, durable on return.
	Finish(ctx context.Context) error
}
