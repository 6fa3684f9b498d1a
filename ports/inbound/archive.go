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
	// DiscardedMonths, such as 2026-12, had missing or damaged monthly files. No sample is lost with those.
	DiscardedMonths []string
}

// ArchiveSide names one of the two versions that a day may have at an adoption.
type ArchiveSide string

// The sides.
const (
	ClusterSide ArchiveSide = "cluster"
	StoreSide   ArchiveSide = "store"
)

// ArchiveCommand has the arguments of the commands that change which days an archive has.
type ArchiveCommand struct {
	Days   archive.Days // for Forget; Reopen takes the first
	Keep   ArchiveSide  // for Adopt; may be empty
	DryRun bool         // change nothing, and list the affected days
}

// DayEffect is what a command does to a day.
type DayEffect string

// The effects.
const (
	DayLost       DayEffect = "lost"
	DayLoaded     DayEffect = "loaded" // into the shards
	DayTakenOver  DayEffect = "taken_over"
	DayDiffers    DayEffect = "differs"    // between cluster and store
	DayUnreadable DayEffect = "unreadable" // in the store, and so not taken over
	DayPurged     DayEffect = "purged"     // of samples that count in the store, and that the cluster hides
)

// AffectedDay is a line of a command's preview. A count is nil if it is not known.
type AffectedDay struct {
	Day            archive.Day
	Effect         DayEffect
	StoreSamples   *int64
	ClusterSamples *int64 // with DayDiffers; with DayPurged, those that stay
}

// ArchiveOutcome is the result of an ArchiveCommand.
type ArchiveOutcome struct {
	ArchiveStatus
	Affected []AffectedDay // ascending; only of a dry run
	Evicted  []string      // only of Detach, see archive.State.EvictedByDetach
}

// Archive shows and changes the cluster's archive, on every node. All methods but Status return Unavailable
// without a leader of the meta group or without the store.
type Archive interface {
	// Status returns the current status or, without a leader, what this node knows.
	Status(ctx context.Context) (ArchiveStatus, error)
	// Set configures the archive. Once days are archived, it returns Conflict (archive_unrecognized) for a new URL that
	// lacks any of their objects.
	Set(ctx context.Context, req ArchiveRequest) (ArchiveStatus, error)
	// Verify reads days back, from a day on and for some seconds, and records which are damaged.
	Verify(ctx context.Context, from archive.Day) (ArchiveVerification, error)
	// Adopt makes this cluster the archive's writer, and fences the former one. It is idempotent. Days that only the
	// store has are then taken over in the background. Without Keep it returns Conflict (archive_days_differ) if
	// cluster and store differ in a day.
	Adopt(ctx context.Context, c ArchiveCommand) (ArchiveOutcome, error)
	// Forget gives up those of the days that only the archive has. It needs no store.
	Forget(ctx context.Context, c ArchiveCommand) (ArchiveOutcome, error)
	// Detach removes the archive, gives up the days that only it has, and opens all days. It needs no store.
	Detach(ctx context.Context, c ArchiveCommand) (ArchiveOutcome, error)
	// Reopen begins to open a day and all later ones. The status has Reopening until they are open.
	Reopen(ctx context.Context, c ArchiveCommand) (ArchiveOutcome, error)
}
