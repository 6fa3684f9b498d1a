package inbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ArchiveStatus says how far the archive reaches.
type ArchiveStatus struct {
	archive.State
	StartsAt   metric.Timestamp // unless 0, no day is closed until then, so that history can be imported
	DaysBehind int              // that are due and not written
}

// ArchiveRequest changes the settings of the archive. Zero fields stay as they are, or get their defaults.
type ArchiveRequest struct {
	URL              string
	After, KeepLocal time.Duration
	Start            bool // close days without waiting for an import
	Off              bool // remove an archive for which no day was closed; excludes the other fields
}

// DamagedDay is a day with an object that is missing or has other bytes than were written.
type DamagedDay struct {
	Day    archive.Day
	Reason string // names the object
}

// ArchiveVerification is the result of Archive.Verify.
type ArchiveVerification struct {
	Days    int // that were read
	Damaged []DamagedDay
	More    bool // the days from Next on are left
	Next    archive.Day
}

// Archive shows and changes the cluster's archive, on every node. All methods but Status return Conflict
// (upgrade_needed) below its format level, and Unavailable without a leader of the meta group or without the store.
type Archive interface {
	// Status returns what this node knows. It may be about a second old.
	Status(ctx context.Context) (ArchiveStatus, error)
	// Set configures the archive. Once days are archived, it returns Conflict (archive_unrecognized) for a new URL that
	// lacks any of their objects.
	Set(ctx context.Context, req ArchiveRequest) (ArchiveStatus, error)
	// Verify reads days back, from a day on and for some seconds, and records which are damaged.
	Verify(ctx context.Context, from archive.Day) (ArchiveVerification, error)
	// Adopt makes this cluster the archive's writer, and fences the former one. It is idempotent.
	Adopt(ctx context.Context) (ArchiveStatus, error)
}
