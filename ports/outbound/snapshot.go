package outbound

import (
	"context"
	"crypto/sha256"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// ShardSnapshot is a shard's content at a durable applied state, for another replica to install. Its data is the
// content of the sealed files, in the order of Sealed, and then that of the head.
type ShardSnapshot struct {
	State AppliedState
	// Manifest describes the data: format, shard, index, term, size and SHA-256, and 40 bytes for each sealed file. It
	// has its own version and checksum. Only storage adapters understand it.
	Manifest []byte
	Sealed   []shard.SealedFile
	Bytes    int64             // size of the head
	SHA256   [sha256.Size]byte // of the head
	Samples  int64             // in all files, expired ones included
	// Unerased says why the files may hold samples that users had deleted, or is "". Only Node.TakeSnapshot sets it.
	Unerased string
}

// TotalBytes returns the size of the sealed files and the head.
func (s ShardSnapshot) TotalBytes() int64 { return shard.SealedBytes(s.Sealed) + s.Bytes }

// SnapshotData reads the data of a snapshot from its beginning. The caller must close it.
type SnapshotData struct {
	io.ReadCloser
	Bytes int64 // of the whole stream
}

// SnapshotWriter receives the data of one snapshot. It is not safe for concurrent use. Commit or Abort is the
// last call.
type SnapshotWriter interface {
	// Request returns the manifest to request from the sender. It lists only the sealed files that the receiver lacks,
	// which may be fewer than the offered manifest has. The caller must not change it.
	Request() []byte
	// Write appends data, which must be exactly the stream of Request. It returns Corrupt for more bytes than that
	// announces.
	io.Writer
	// Commit checks size, SHA-256 and content, and makes the snapshot durable as the shard's received one. It is
	// atomic if the process crashes. It returns Corrupt if a check fails. After an error only the sealed files
	// that arrived whole are left, for the next attempt.
	Commit(ctx context.Context) error
	// Abort discards the data, except for the sealed files that arrived whole, which the next attempt does not request.
	Abort() error
}

// Snapshots move the content of shards to other replicas. One node makes and keeps a snapshot. On the other
// ReceiveSnapshot copies its data, and InstallSnapshot replaces the content of an open shard by it.
type Snapshots interface {
	// MakeSnapshot keeps the shard's newest durable state as a snapshot. Later writes, flushes and installations
	// do not change it. Only Flush of this shard waits meanwhile.
	//
	// The snapshot contains exactly what Flush made durable. A caller that needs a newer index cuts and flushes
	// first; so does one that gets Conflict (snapshot_none) because nothing is durable yet.
	//
	// At most two snapshots of a shard are kept. Making another one deletes the oldest that has no reader, or
	// returns Exhausted if all have readers. A snapshot without a reader is also deleted after a while, and none
	// outlives the process.
	MakeSnapshot(ctx context.Context, id shard.ID) (ShardSnapshot, error)
	// OpenSnapshot returns the data of a kept snapshot, which is then kept until the data is closed. It returns
	// NotFound if the snapshot was deleted or another node made it. manifest is the snapshot's own, or the Request
	// of a writer for it; the data has the sealed files that it lists, and then the head.
	OpenSnapshot(ctx context.Context, id shard.ID, manifest []byte) (SnapshotData, error)
	// OmitSealed returns the manifest by which OpenSnapshot omits some sealed files of a snapshot.
	OmitSealed(manifest []byte, omit shard.SealedSet) ([]byte, error)
	// ReleaseSnapshot releases a snapshot, which frees a slot for another one. It is deleted once its last reader has
	// closed the data.
	ReleaseSnapshot(id shard.ID, manifest []byte)

	// ReceiveSnapshot starts to receive a snapshot. The shard's own data is not touched. It returns Conflict while
	// another one is being received, or for a manifest of another shard or an unknown format; Corrupt for a manifest
	// that fails its check; DiskFull if there is no space for the data.
	ReceiveSnapshot(ctx context.Context, id shard.ID, manifest []byte) (SnapshotWriter, error)
	// ReceivedSnapshot returns the last committed snapshot, or false if there is none to install: it was installed,
	// or it is older than the shard was when it was opened. Only Index and Term of its state are set. It survives
	// restarts, so that an installation that a crash interrupted can be repeated.
	ReceivedSnapshot(ctx context.Context, id shard.ID) (ShardSnapshot, bool, error)
	// InstallSnapshot replaces the shard's whole content, in memory and on disk, by the received snapshot with this
	// manifest, and returns its state. It must not run concurrently with Append or Cut of the shard. The new content is
	// durable when it returns. After a crash the shard has either all old or all new content. Running queries are
	// served from the old content, or fail with a transient error. It returns NotFound if no such snapshot was
	// received. After any error the old content remains.
	InstallSnapshot(ctx context.Context, id shard.ID, manifest []byte) (AppliedState, error)
}
