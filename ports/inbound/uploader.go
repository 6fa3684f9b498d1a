package inbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
)

// ImportInput is all files of one import. Read and Stream are called once each, in this order.
type ImportInput interface {
	// Read visits the rows that may be in any order, and validates what it can of the others.
	Read(ctx context.Context, visit func(merge.InputRow) error) error
	// Identity says what tells the rows that Read has visited so far from stored samples.
	Identity() ImportIdentity
	// Stream visits the rows that are sent as they come: those of native exports.
	Stream(ctx context.Context, visit func(merge.InputRow) error) error
	// Summary says what is known about the input so far.
	Summary() ImportSummary
	// Try reads all tables again with a choice, and returns the error that an import would stop at. It passes their rows
	// to visit, unless that is nil.
	Try(ctx context.Context, c guess.Choice, visit func(merge.InputRow)) error
}

// ImportIdentity says which rows of an input are the same as stored samples of another series or time.
type ImportIdentity struct {
	// NamedTags are the keys that the user has chosen. Events with one ID are distinct if they differ in one of them.
	NamedTags []string
	// Sources has those keys by their origin.
	Sources revision.Keys
	// ColumnTags has the tags of all tables.
	ColumnTags []string
	// EmptyMetrics has, for Syncs, the stored metrics whose columns have no value in the input.
	EmptyMetrics []metric.Metric
	// Period is the time range that the user has stated. The input has no rows outside it.
	Period revision.Period
	// ClosedBefore is the end of the days that are closed for the archive, or nil.
	ClosedBefore *metric.Timestamp
	// Zone is that of the times without an offset. It is nil if there are none.
	Zone *time.Location
	// Moves has an event removed from its former series or time, once its row is stored. If one of them may be
	// another event than its row, nothing is sent.
	Moves bool
	// IsNew says that no row is a stored sample.
	IsNew bool
	// CountsOnce has the files imported as if one after another, so that the rows which they have in common count once.
	CountsOnce bool
	// Adds says that rows which only resemble stored samples, or rows of another file, are further samples.
	Adds bool
	// Syncs has the stored samples of the input's source and time range deleted that the input lacks.
	Syncs bool
}

// UploadReply says what an Uploader has found in an input that it has sent.
type UploadReply struct {
	Superseded int // points of line protocol that were dropped for later ones
	Common     int // rows that were dropped for those of another file
	// Repeated rows equal an earlier row with the same ID, in the same file or in another one. They count once.
	RepeatedInFile, RepeatedAcrossFiles Matches
	// Moved has the rows whose events were removed from another series or time.
	Moved Matches
}

// Matches are the rows of an input that may be the same as other rows or as stored samples.
type Matches struct {
	Count int
	// Row and Other are the match with the first line. The Source of a stored sample is merge.StoredSource.
	Row, Other merge.InputRow
	// Tags has the keys in which any of the matches differ, in ascending order.
	Tags []string
}

// Doubling is the way in which an input would count twice, or lose a value.
type Doubling uint8

// The doublings.
const (
	// TwoValues are rows of one file with the same series, time and ID.
	TwoValues Doubling = iota + 1
	// KnownID is a row whose ID and second are stored, or in another file, with other tags or another fraction.
	KnownID
	// DoubtfulID is a KnownID that may be another event, because the values differ or several events match.
	DoubtfulID
	// OtherSource is a KnownID that may be another event, because the input lacks further events with the stored tags.
	OtherSource
	// SharedID is a row with the ID and the second of another row of its file, and other tags.
	SharedID
	// OtherTime is a row whose ID is stored, or in another file, at another time.
	OtherTime
	// OtherZone is a row that is stored with its time read in another zone.
	OtherZone
	// Overlap is a row without an ID whose series and time another file has, or a stored one that a pipe repeats.
	Overlap
	// Revision is an input that has a revision.Finding, or with Syncs a revision.Refusal.
	Revision
)

// Overlaps counts the rows of an Overlap, as far as the ImportIdentity leaves them open.
type Overlaps struct {
	// Common rows are in an earlier file, too. Rival rows have other values than it has at their series and time.
	Common, Rival int
	// Repeated rows are stored already, and would be appended.
	Repeated int
}

// DoublingError is the error for an input of which nothing is stored.
type DoublingError struct {
	Doubling Doubling
	Matches  Matches
	// Diff is set for Revision.
	Diff *revision.Diff
	// Overlaps is set for Overlap.
	Overlaps Overlaps
	// StoredOffset is, for OtherZone, the offset from UTC with which the match has been stored.
	StoredOffset time.Duration
}

// Error implements error.
func (*DoublingError) Error() string { return "rows of the input would count twice, or be lost" }

// Uploader is the client's side of an import: it turns an input of any size into requests for an Importer.
type Uploader interface {
	ImportAdviser

	// Upload sends nothing if Read fails, or if the rows would evidently be lost or count twice, for which it returns
	// Invalid or a *DoublingError.
	Upload(ctx context.Context, input ImportInput) (UploadReply, error)
}
