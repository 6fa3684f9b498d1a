package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// ImportRequest is a write whose effect depends on the stored samples.
type ImportRequest struct {
	// RecordRequest has the rule of a merge. Only with merge.Append may observations lack a timestamp, and then only
	// those without an ID. With merge.Restore and merge.Replace, all rows without an ID of one series and timestamp
	// must be adjacent in one request; if there are payloads, all of one millisecond.
	RecordRequest

	DryRun bool // only compare; this needs MayRead
	// MayRead says that the caller has the scope to read. Its Permission still restricts the series.
	MayRead bool
}

// ImportReply says what became of the observations. For a caller that may not read them all, the only fates are
// merge.Unknown, merge.Conflict and merge.Rejected, and the counts of Result are 0.
type ImportReply struct {
	merge.Result

	Received metric.Timestamp // as in RecordReply
	// Samples counts by fate, as users do: a histogram is one sample, and a stale marker none. With merge.History a
	// marker counts, as it does in Prometheus.
	Samples [merge.Rejected + 1]int
	// Rejection says why the first rejected observation is not stored.
	Rejection error
	// Reasons says that of each rejected observation, by its index.
	Reasons map[int]error
}

// Importer stores imports, corrections and events with IDs.
type Importer interface {
	// Import returns the errors of Recorder.Record. It may be repeated after any error, unless it appends rows
	// that have neither an ID nor an Idempotency.
	//
	// Rows of archived days are compared, too, and rejected if they would change something. Unless the request has
	// Rejections, that holds only for rows with IDs, and any other rejection but a series limit fails the request.
	//
	// A known idempotency key stores nothing again, so rows with IDs and corrections that are missing are rejected
	// (idempotency_key_applied).
	Import(ctx context.Context, req ImportRequest) (ImportReply, error)
}
