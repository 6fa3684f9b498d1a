package outbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// ImportTarget is the server into which a client imports.
type ImportTarget interface {
	// Send imports rows, which have one mode, in one request. It neither changes nor keeps them.
	Send(ctx context.Context, rows []merge.InputRow) error
	// Scan visits the stored values of a metric between two times, inclusive, as far as the client may read them.
	Scan(ctx context.Context, name metric.Metric, from, to metric.Timestamp, visit func(rawdata.Run)) error
	// ScanFirst is Scan for about the first limit samples of a selection, which has one metric.
	ScanFirst(ctx context.Context, selection guess.Selection, limit int, visit func(rawdata.Run)) error
	// Compare returns how many rows of one request a merge.Union would find present, and how many it would add beside
	// other values. Both are 0 if the client may not read them.
	Compare(ctx context.Context, rows []merge.InputRow) (present, differing int, err error)
	// Count returns the number of stored samples in a selection. An unknown metric has none.
	Count(ctx context.Context, selection guess.Selection) (int, error)
	// CheckRemoval returns the error that Remove would return before any request, such as a lack of permission.
	CheckRemoval(ctx context.Context, event merge.InputRow) error
	// Remove deletes a stored event, but none of a series that also has one of the tags in lacks. It fails if a row
	// that was sent has been rejected, since that may be the event's only other copy.
	Remove(ctx context.Context, event merge.InputRow, lacks []string) error
}

// Spool is a temporary file, which is empty at first.
type Spool interface {
	io.Writer
	io.ReaderAt
}
