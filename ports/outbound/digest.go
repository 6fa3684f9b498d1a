package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// DigestKind selects how a shard's content is hashed. Only digests of one kind can be compared.
type DigestKind uint8

// The kinds of digests. Nodes send these numbers to each other.
const (
	// DigestOfSeries hashes all samples, series by series. Every release computes it.
	DigestOfSeries DigestKind = iota
	// DigestByDay has a sum for each day, so days that have not changed need not be read again. It needs
	// cluster.DayDigests.
	DigestByDay
)

// DayDigest is the sum of the hashes of one day's samples.
type DayDigest struct {
	Day archive.Day
	Sum uint64
}

// ContentDigest is a hash of a shard's content. It depends only on the samples and their order.
type ContentDigest struct {
	Sum  []byte      // of the whole content
	Days []DayDigest // those with samples, ascending; only for DigestByDay
}

// PinnedContent computes the digest of what ShardReader.PinContent has pinned. It may be called once, concurrently with
// anything.
type PinnedContent func(ctx context.Context, kind DigestKind) (ContentDigest, error)
