package outbound

import (
	"context"
	"io"
	"time"
)

// Codes of the errors of an ObjectStore.
const (
	CodeObjectStore   = "object_store"
	CodeObjectExists  = "object_exists"
	CodeObjectMissing = "object_missing"
)

// ObjectStore holds immutable objects below one URL: a directory or a prefix in an S3 bucket. Names are relative
// paths with slashes, in which no element begins with a dot. It is safe for concurrent use, also by several nodes.
//
// A store that cannot be reached, stalls or rejects a request gives Unavailable (object_store), with its URL, the
// object's name and the cause, and never with credentials.
type ObjectStore interface {
	// URL returns the store's address, for messages.
	URL() string
	// Init prepares a store for its first object. Until then an empty directory is Unavailable, because a missing mount
	// looks the same. So call Init only while nothing is expected to be in the store.
	Init(ctx context.Context) error
	// Create stores what write writes, streaming, as a new object. The object is durable when Create returns, and
	// never visible in part. An object is never replaced: Create returns Conflict (object_exists) if the name is taken.
	// After any other error the object may exist, whole. An error of write is returned as it is.
	Create(ctx context.Context, name string, write func(io.Writer) error) error
	// Open returns an object's content, or NotFound (object_missing). A transfer that is cut off is a read error.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List calls visit for each object whose name begins with prefix, in no particular order, until visit fails.
	List(ctx context.Context, prefix string, visit func(ObjectInfo) error) error
	// Delete removes an object. A missing one is no error.
	Delete(ctx context.Context, name string) error
}

// AnnounceSize tells the writer of ObjectStore.Create an estimate of the object's size, by which it chooses the size of
// its parts. The largest estimate within the first MiBs counts. Other writers ignore it.
func AnnounceSize(to io.Writer, bytes int64) {
	if w, ok := to.(interface{ ExpectBytes(bytes int64) }); ok {
		w.ExpectBytes(bytes)
	}
}

// ObjectInfo describes a stored object.
type ObjectInfo struct {
	Name     string
	Bytes    int64
	Modified time.Time // by the store's clock
}
