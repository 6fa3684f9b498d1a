package outbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// HistoryTarget is the server into which a client imports Prometheus' history. Except for Now, its methods repeat a
// request while the server is busy.
type HistoryTarget interface {
	Timer

	// Now returns the server's time.
	Now(ctx context.Context) (time.Time, error)
	// RuleGroups returns the cluster's groups, with only their names, schedules and last evaluations, and the names of
	// their rules. It returns Forbidden if the token may not read them.
	RuleGroups(ctx context.Context) ([]rule.GroupStatus, error)
	// DeltaMetrics returns the names of the metrics that have delta series between two times, in ascending order.
	DeltaMetrics(ctx context.Context, from, to time.Time) ([]string, error)
	// Samples returns what PromQL reads between two times, inclusive, for the series with these labels, in every
	// spelling of their bounds. It may return further series. Stale markers and the sums of histograms are omitted.
	Samples(ctx context.Context, series []map[string]string, fromMillis, toMillis int64) ([]merge.HistorySeries, error)
}

// HistoryObserver is told how the cluster's rules affect an import of history.
type HistoryObserver interface {
	// RulesUnreadable says that the token may not read the rules, whose results may thus count twice.
	RulesUnreadable()
	// AwaitingRules names the groups whose catch-up delays the import.
	AwaitingRules(groups []string)
	// RulesStalled names the groups for which the import no longer waits.
	RulesStalled(groups []string)
}
