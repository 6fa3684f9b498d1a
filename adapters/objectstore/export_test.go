package objectstore

import "github.com/raftmetrics/raftmetrics/ports/outbound"

// SetPartBytes makes an S3 store upload in smaller parts than S3 allows.
func SetPartBytes(store outbound.ObjectStore, bytes int) {
	if b, ok := store.(*bucket); ok {
		b.partBytes = bytes
	}
}
