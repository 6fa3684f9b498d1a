package model

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// feature is something that a share of the seeds has. In options, $dir is the run's directory and $inbox its receiver.
type feature struct {
	name    string
	percent int
	options []string
}

var features = []feature{
	{"cluster", 60, nil},
	{"proxies", 60, nil},    // between the nodes; they cost CPU time
	{"volumes", 50, nil},    // that can fill up
	{"machines", 50, nil},   // that are restored, cloned, started without their volumes, and firewalled
	{"four-nodes", 30, nil}, // from the start, so that the meta group and the shards have different quorums
	{"archive", 70, nil},
	{"rules", 70, nil},
	{"upgrade", 25, nil}, // with -release
	{"webhook", 75, []string{"ALERT_WEBHOOK_URL=$inbox/webhook"}},
	{"routing", 50, []string{"ALERTMANAGER_CONFIG=$dir/alertmanager.yml"}},
	{"scrape", 40, []string{"PROMETHEUS_CONFIG=$dir/prometheus.yml"}},
	{"sending", 60, nil}, // with scrape
	{"flushes", 30, []string{"FLUSH_EVERY=20s"}},
	{"seals", 50, []string{"FLUSH_EVERY=5s", "RAFTMETRICS_TEST_SEAL_BYTES=1024", "RAFTMETRICS_TEST_SCRUB_PERIOD=10s"}},
	{"small-cache", 40, []string{"QUERY_CACHE_MEMORY_LIMIT=16KiB"}}, // which spills, unless no-cache follows
	{"no-cache", 40, []string{"QUERY_CACHE_MEMORY_LIMIT=0"}},
	{"no-pushdown", 20, []string{"PROMQL_PUSHDOWN=false"}},
	{"must-reuse", 0, nil},   // for scripts: the step reuse fails if no panel has enough samples
	{"fixed-panels", 0, nil}, // for scripts: the panels do not move, so that all of their steps repeat
}

// row is a kind of step.
type row struct {
	name      string
	weight    float64
	needs     string // features, separated by spaces
	essential bool   // every seed has it
	// do draws from w.rand, acts, and updates the model. It returns a finding, or errSkip if it does not apply now.
	do func(w *world) error
}

var operations = []row{
	{name: "history", weight: 0.5, do: (*world).writeHistory},
	{name: "write-events", weight: 4, do: events.writeOpen},
	{name: "write-unix-times", weight: 1, do: unixEvents.writeOpen},
	{name: "write-lines", weight: 3, do: lineProtocol.writeOpen},
	{name: "write-remote", weight: 3, do: remoteWrite.writeOpen},
	{name: "write-deltas", weight: 3, do: deltas.writeOpen},
	{name: "write-histograms", weight: 2, do: histograms.writeOpen},
	{name: "write-late", weight: 4, do: (*world).writeLate},
	{name: "write-untimed", weight: 2, do: func(w *world) error { return w.writeUntimed(nil) }},
	{name: "senders-separate", weight: 1, do: (*world).separateSenders},
	{name: "correct", weight: 2, do: (*world).correct},
	{name: "event-replay", weight: 2, do: (*world).replayEvents},
	{name: "event-delete", weight: 1.5, do: (*world).deleteEvent},
	{name: "import", weight: 1, do: (*world).importNew},
	{name: "import-replace", weight: 1, do: (*world).importEdited},
	{name: "import-rounded", weight: 0.5, do: (*world).importRounded},
	{name: "import-revised", weight: 0.5, do: (*world).importRevised},
	{name: "import-retagged", weight: 0.5, do: (*world).importRetagged},
	{name: "import-synced", weight: 0.5, do: (*world).importSynced},
	{name: "import-moved", weight: 0.5, do: (*world).importMoved},
	{name: "import-history", weight: 1, do: (*world).importHistory},
	{name: "undelete", weight: 2, do: (*world).undelete},
	{name: "delete", weight: 3, do: (*world).deleteSamples},
	{name: "retention", weight: 1, do: (*world).setRetention},
	{name: "retention-undo", weight: 0.3, do: (*world).undoRetention},
	{name: "days-pass", weight: 1, do: (*world).passDays},
	{name: "series-end", weight: 0.5, do: (*world).endSeries},
	{name: "flush", weight: 1, do: (*world).flush},
	{name: "dashboard-import", weight: 0.5, do: (*world).importDashboard},
	{name: "dashboard-share", weight: 0.5, do: (*world).shareDashboard},

	{name: "concurrent-imports", weight: 0.7, do: (*world).overlapImports},
	{name: "concurrent-histories", weight: 0.5, do: (*world).overlapHistories},
	{name: "concurrent-restore", weight: 0.5, do: (*world).overlapRestore},
	{name: "concurrent-limit", weight: 0.5, do: (*world).overlapAtLimit},
	{name: "concurrent-all", weight: 2, do: (*world).overlapAll, essential: true},

	{name: "rules-set", weight: 4, needs: "rules", do: (*world).setRules, essential: true},
	{name: "rules-remove", weight: 1.5, needs: "rules", do: (*world).removeRules},
	{name: "rules-restore", weight: 3, needs: "rules", do: (*world).restoreRules},
	{name: "recorded-late", weight: 0.3, needs: "rules", do: (*world).reviseSum},
	{name: "alert-raise", weight: 3, needs: "rules", do: (*world).raise, essential: true},
	{name: "alert-clear", weight: 2, needs: "rules", do: (*world).clearAlert},
	{name: "silence-set", weight: 1, needs: "rules", do: (*world).setSilence},
	{name: "silence-remove", weight: 1, needs: "rules", do: (*world).removeSilence},
	{name: "reload", weight: 1.5, needs: "scrape", do: (*world).reload},

	{name: "archive-set", weight: 3, needs: "archive", do: (*world).setArchive, essential: true},
	{name: "archive-off", weight: 1, needs: "archive", do: (*world).removeArchive},
	{name: "archive-status", weight: 1.5, needs: "archive", do: (*world).awaitArchived},
	{name: "archive-verify", weight: 0.5, needs: "archive", do: (*world).verifyArchive},
	{name: "archive-move", weight: 0.4, needs: "archive", do: (*world).moveArchive},
	{name: "archive-adopt", weight: 0.4, needs: "archive", do: (*world).adoptArchive},
	{name: "archive-reopen", weight: 1.5, needs: "archive", do: (*world).reopenAndWrite},
	{name: "archive-reopen-begin", weight: 1.5, needs: "archive", do: (*world).beginReopening},
	{name: "archive-forget", weight: 0.5, needs: "archive", do: (*world).forgetDay},
	{name: "archive-detach", weight: 0.3, needs: "archive", do: (*world).detachArchive},
	{name: "cache-remove", weight: 1.5, needs: "archive", do: (*world).removeCaches},

	{name: "backup", weight: 1.5, do: (*world).createBackup},
	{name: "backup-incremental", weight: 1.5, do: (*world).createIncrementalBackup},
	{name: "restore-beside", weight: 0.5, do: (*world).restoreBeside},
	{name: "restore-instead", weight: 0.3, do: (*world).restoreInstead},
	{name: "snapshot", weight: 1, needs: "cluster machines", do: (*world).snapshotAll},
	{name: "restart", weight: 1, do: (*world).restart},
	{name: "restart-faulty", weight: 1.5, do: (*world).restartFaulty},
	{name: "node-add", weight: 0.3, needs: "cluster", do: (*world).addNode},
	{name: "node-remove", weight: 1, needs: "cluster", do: (*world).removeNode},
	{name: "node-replace", weight: 0.3, needs: "cluster", do: (*world).replaceNode},
	{name: "node-upgrade", weight: 4, needs: "upgrade", do: (*world).upgrade, essential: true},
}

var faults = []row{
	{name: "kill", weight: 1, do: onNode(kill)},
	{name: "kill-all", weight: 0.2, needs: "cluster", do: (*world).killAll},
	{name: "pause", weight: 0.5, do: onNode(pause)},
	{name: "cut-node", weight: 1, needs: "cluster proxies", do: onNode(cutNode)},
	{name: "cut-link", weight: 0.6, needs: "cluster proxies", do: onNode(cutLink)},
	{name: "disk-slow", weight: 0.3, do: onNode(slowDisk)},
	{name: "disk-crawls", weight: 0.2, do: onNode(crawlingDisk)},
	{name: "disk-hangs", weight: 0.5, do: onNode(stallDisk)},
	{name: "disk-fails", weight: 0.3, do: onNode(failDisk)},
	{name: "disk-full", weight: 0.6, needs: "volumes", do: onNode(fillDisk)},
	{name: "disk-exhausted", weight: 0.4, needs: "volumes", do: onNode(exhaustDisk)},
	{name: "disk-fails-flushes", weight: 0.4, needs: "cluster", do: (*world).failFlushes},
	{name: "shard-damaged", weight: 0.4, needs: "cluster", do: onFiles(damageShard)},
	{name: "sealed-damaged", weight: 0.6, needs: "cluster seals", do: onFiles(damageSealed)},
	{name: "chunks-damaged", weight: 0.6, needs: "small-cache", do: (*world).damageChunks},
	{name: "log-damaged", weight: 0.4, needs: "cluster", do: onFiles(damageLog)},
	{name: "record-damaged", weight: 0.3, do: onFiles(damageRecord)},
	{name: "directory-replaced", weight: 0.2, do: (*world).replaceDirectory},
	{name: "empty-start", weight: 0.6, needs: "machines", do: (*world).startEmpty},
	{name: "mounted-late", weight: 0.3, needs: "machines", do: (*world).mountLate},
	{name: "revert-node", weight: 0.6, needs: "cluster machines", do: (*world).revertNode},
	{name: "revert-all", weight: 0.6, needs: "machines", do: (*world).revertAll},
	{name: "clone", weight: 0.5, needs: "cluster machines", do: (*world).cloneNode},
	{name: "wrong-mtu", weight: 0.4, needs: "cluster proxies machines", do: (*world).setWrongMTU},
	{name: "far-node", weight: 0.4, needs: "cluster proxies machines", do: onSlowLink(moveFarAway)},
	{name: "narrow-link", weight: 0.4, needs: "cluster proxies machines", do: onSlowLink(narrowLink)},
	{name: "block-outgoing", weight: 0.4, needs: "cluster proxies machines", do: onFirewall(blockOutgoing)},
	{name: "block-incoming", weight: 0.4, needs: "cluster proxies machines", do: onFirewall(blockIncoming)},
	{name: "block-link", weight: 0.3, needs: "cluster proxies machines", do: onFirewall(blockLink)},
	{name: "apply-hangs", weight: 0.5, needs: "machines", do: onStep("apply")},
	{name: "raft-hangs", weight: 0.5, needs: "machines", do: onStep("raft")},
	{name: "flush-hangs", weight: 0.5, needs: "machines", do: onStep("flush")},
	{name: "two-faults", weight: 0.3, needs: "cluster", do: (*world).breakTwo},
	{name: "store-slow", weight: 0.5, needs: "archive", do: onStore(s3test.Slow)},
	{name: "store-hangs", weight: 0.5, needs: "archive", do: onStore(s3test.Hang, s3test.StallResponse)},
	{name: "store-fails", weight: 1.5, needs: "archive", do: onStore(s3test.Denied, s3test.InternalError)},
	{name: "store-careless", weight: 0.3, needs: "archive", do: (*world).ignoreConditions},
	{name: "months-damaged", weight: 0.3, needs: "archive", do: (*world).damageMonths},
	{name: "store-damaged", weight: 0.5, needs: "archive", do: (*world).damageDay},
	{name: "store-bad-copy", weight: 0.4, needs: "archive", do: (*world).moveToBadCopy},
	{name: "store-flaky", weight: 0.7, needs: "archive", do: (*world).disturbStore},
	{name: "receiver-slow", weight: 0.3, needs: "rules", do: onReceiver(receiverSlow)},
	{name: "receiver-hangs", weight: 0.3, needs: "rules", do: onReceiver(receiverHangs)},
	{name: "receiver-fails", weight: 0.4, needs: "rules", do: onReceiver(receiverFails)},
	{name: "destination-fails", weight: 0.6, needs: "scrape sending", do: (*world).failDestination},
	{name: "rule-slow", weight: 0.2, needs: "rules", do: onRule(slowExpr)},
	{name: "rule-fails", weight: 0.5, needs: "rules", do: onRule(failingExpr)},
	{name: "client-hangs", weight: 0.5, do: (*world).hangClients},
}

var readers = []row{
	{name: "read-aggregate", weight: 8, do: aggregating(oracle.Aggregate)},
	{name: "read-over-time", weight: 3, do: (*world).readOverTime},
	{name: "read-promql", weight: 8, do: aggregating(oracle.PromQL)},
	{name: "read-panels", weight: 2, do: (*world).readPanels},
	{name: "read-sql-url", weight: 0.5, do: aggregating(oracle.SQLByURL)},
	{name: "read-sql", weight: 1.5, do: aggregating(oracle.SQL)},
	{name: "read-sql-scan", weight: 1, do: aggregating(oracle.SQLScan)},
	{name: "read-sql-aggregate", weight: 1, do: aggregating(oracle.AggregateTable)},
	{name: "read-sql-histograms", weight: 0.5, do: (*world).readHistogramTable},
	{name: "read-postgres", weight: 1, do: (*world).readPostgres},
	{name: "read-period", weight: 2, do: (*world).readPeriod},
	{name: "read-shares", weight: 2, do: (*world).readShares},
	{name: "read-wildcard", weight: 1, do: (*world).readWildcard},
	{name: "read-shifted", weight: 2, do: (*world).readShifted},
	{name: "read-cli", weight: 0.5, do: aggregating(queryCommand)},
	{name: "read-samples", weight: 5, do: (*world).readSamples},
	{name: "read-ids", weight: 2, do: (*world).readIDs},
	{name: "read-openmetrics", weight: 0.5, do: (*world).readOpenMetrics},
	{name: "read-latest", weight: 2, do: (*world).readLatest},
	{name: "read-series", weight: 2, do: (*world).readSeries},
}

var checks = []row{
	{name: "monitoring", weight: 3, do: (*world).checkMonitoring, essential: true},
	{name: "heal", weight: 3, do: (*world).healAndAudit, essential: true},
	{name: "space", weight: 1, needs: "seals", do: (*world).checkSpace},
	{name: "reuse", weight: 1, do: (*world).checkReuse, essential: true},
	{name: "settle", weight: 0.3, do: (*world).settle, essential: true},
}

func rows() []row { return slices.Concat(operations, faults, readers, checks) }

// rowNamed returns the zero row for an unknown name.
func rowNamed(name string) row {
	for _, r := range rows() {
		if r.name == name {
			return r
		}
	}
	return row{}
}
