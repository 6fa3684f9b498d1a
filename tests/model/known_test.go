package model

import "github.com/raftmetrics/raftmetrics/tests/support/oracle"

// fixedSinceRelease lists the steps that the last release lacks or gets wrong. They wait until no node runs it.
var fixedSinceRelease = []string{
	"read-sql-url",
	"read-promql", "read-sql", "read-sql-scan", "read-cli", "import-replace", "rules-remove", "rule-slow",
	"disk-slow", "disk-hangs", "store-hangs", "store-fails", "restart-faulty", "read-postgres",
}

// isWrongInRelease is fixedSinceRelease for queries: the last release reads deltas as totals.
func isWrongInRelease(q oracle.Query) bool {
	return q.Kind == oracle.Deltas && q.Function == "increase"
}
