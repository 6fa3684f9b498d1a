package outbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/revision"
)

// ImportTarget is the server into which a client imports.
type ImportTarget interface {
	// Send imports rows, which have one mode, in one request. It neither changes nor keeps them.
	Send(ctx context.Context, rows []merge.InputRow) error
	// Scan visits the stored values of a selection, which has one metric, as far as the client may read them. Unless
	// limit is 0, it ends soon after so many values, which are the first in time. A run is valid during its visit.
	Scan(ctx context.Context, selection guess.Selection, limit int, visit func(rawdata.Run)) error
	// Count returns the number of stored samples in a selection. An unknown metric has none.
	Count(ctx context.Context, selection guess.Selection) (int, error)
	// CheckRemoval returns the error that Remove would return before any request, such as a lack of permission.
	CheckRemoval(ctx context.Context, event merge.InputRow) error
	// Remove deletes a stored event, but none of a series that also has one of the tags in lacks. It fails if a row
	// that was sent has been rejected, since that may be the event's only other copy.
	Remove(ctx context.Context, event merge.InputRow, lacks []string) error
	// DeleteMissing tells the user which samples are missing from the input, and carries out the deletions. It changes
	// nothing if the client may not delete.
	DeleteMissing(ctx context.Context, diff *revision.Diff) error
}

// Spool is a temporary file, which is empty at first.
type Spool interface {
	io.Writer
	io.ReaderAt
}
