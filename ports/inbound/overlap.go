package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// HistoryImport describes the import of one of Prometheus' data directories.
type HistoryImport struct {
	ToMillis int64 // no later sample is imported
	IsDryRun bool
}

// OverlapReply counts the samples that were dropped from a batch.
type OverlapReply struct {
	LeftToRules int // recent results of rules that the cluster evaluates
	Present     int // stored already, as a total of deltas or with another spelling of a bound
}

// OverlapResolver keeps the samples of one HistoryImport from counting twice where the cluster has them in another
// series or at another time.
type OverlapResolver interface {
	// Begin reads the cluster's rules. Unless the import is a dry run, it also waits while they catch up on the
	// imported time. It is called once, and returns before Resolve is called. After an error, and if the token may not
	// read the rules, Resolve knows none.
	Begin(ctx context.Context, h HistoryImport) error
	// Resolve changes the samples of a batch in place: it drops some, changes the time of some, and keeps their order.
	// After an error, the reply counts what it has dropped until then.
	Resolve(ctx context.Context, batch []merge.HistorySeries) (OverlapReply, error)
}
