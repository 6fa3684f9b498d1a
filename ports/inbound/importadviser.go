package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ImportAdviser says what a user can do after an Upload. It changes nothing. In the situation that a remedy names,
// carrying it out counts each row of the input once, and deletes no row of another source.
type ImportAdviser interface {
	// AdviseStop returns the remedies for the error of an Upload. There are none once rows are stored.
	AdviseStop(ctx context.Context, input ImportInput, stop error) []guess.Remedy
	// AdviseAlternatives returns the ways to import the skipped columns of an input that is stored.
	AdviseAlternatives(ctx context.Context, input ImportInput, reply UploadReply) []guess.Remedy
}

// ImportSummary says how an input was read, and what has become of it so far.
type ImportSummary struct {
	Files        []string
	IsRereadable bool // none of them is a pipe
	IsDryRun     bool
	IsNew, Syncs bool // see ImportIdentity
	NamesIDs     bool // the user has named the column with IDs
	// NamedTags has the tags that the user has named to tell events apart, as they were typed.
	NamedTags []string
	// Constants has the keys of the tags that are added to all rows.
	Constants []string

	Roles       guess.Roles      // of the last table
	RolesDiffer bool             // between the tables
	Extensions  guess.Extensions // of the last table

	// Rows says where the rows are once they are stored. It does not count those outside the retention.
	Rows merge.Region
	// StoredTags has the tag keys that the metrics had before the import.
	StoredTags map[string][]string
	// Stored and Present count the rows that were new, and those that the server had already.
	Stored, Present int
	// ClosedBefore is the end of the days that are closed for the archive, or nil.
	ClosedBefore *metric.Timestamp
}
