package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// DayDigest is the sum of the hashes of one day's samples.
type DayDigest struct {
	Day archive.Day
	Sum uint64
}

// ContentDigest is a hash of a shard's content. It depends only on the samples and their order. It has a sum for each
// day, so days that have not changed need not be read again.
type ContentDigest struct {
	Sum  []byte      // of the whole content
	Days []DayDigest // those with samples, ascending
}

// PinnedContent computes the digest of what ShardReader.PinContent has pinned. It may be called once, concurrently with
// anything.
type PinnedContent func(ctx context.Context) (ContentDigest, error)
