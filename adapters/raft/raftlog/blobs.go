package raftlog

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// blobPolicy makes a flush write the data of entries to a blob file, so that compactions rewrite only keys and
// references. Pebble ignores it in a store below FormatValueSeparation.
func (s *Store) blobPolicy() pebble.ValueSeparationPolicy {
	// A blob file holds entries of all Raft groups, which are truncated at different times, so about half of the data
	// is garbage anyway. Rewrites are for files that a quiet shard or an absent replica pins.
	garbageRatio := 0.75
	if !s.written.Load() {
		// Pebble panics when a rewrite meets corruption. After the restart, Load must get to report it first.
		garbageRatio = 1
	}
	return pebble.ValueSeparationPolicy{
		Enabled:     true,
		MinimumSize: 64, // more than a hard state, which every write replaces
		// Never rewrite for locality: the blob files are in the order of the log already.
		MaxBlobReferenceDepth: math.MaxInt32,
		TargetGarbageRatio:    garbageRatio,
		RewriteMinimumAge:     10 * time.Second,
	}
}

// upgradeFormat enables blob files once the cluster's format level allows them. There is no way back.
func (s *Store) upgradeFormat() error {
	if s.db.FormatMajorVersion() >= pebble.FormatValueSeparation || !s.features.Enabled(cluster.LogBlobs) {
		return nil
	}
	if err := s.db.RatchetFormatMajorVersion(pebble.FormatValueSeparation); err != nil {
		err = fmt.Errorf("upgrade the format of the log: %w", err)
		s.fail(err)
		return err
	}
	return nil
}

// recoverBlobCorruption must be deferred by every function that reads values. When a blob file is missing or its footer
// is corrupt, Pebble 2.1 panics while it reports that.
func recoverBlobCorruption(err *error) {
	panicked := recover()
	if message, ok := panicked.(string); ok && strings.HasPrefix(message, "unknown metadata type") {
		*err = corruptf("a blob file is missing or fails its check")
	} else if panicked != nil {
		panic(panicked)
	}
}

// inlineRetainedBytesMax bounds the retained entries of a store without blob files, whose compactions rewrite them all.
const inlineRetainedBytesMax = 128 << 20

// RetentionLimit returns, at once, how many of the wanted bytes of flushed entries the store should retain.
func (s *Store) RetentionLimit(wanted uint64) uint64 {
	if s.features.Enabled(cluster.LogBlobs) {
		return wanted
	}
	return min(wanted, inlineRetainedBytesMax)
}
