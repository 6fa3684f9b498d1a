package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// pathsShownMax bounds the directories that a message names.
const pathsShownMax = 4

// QuarantineLister lists the data that the node has set aside.
type QuarantineLister interface {
	// List does not block.
	List() []outbound.Quarantined
}

// QuarantineChecks returns the checks of that data, which also run while the node waits for its cluster.
func QuarantineChecks(q QuarantineLister) []Check {
	return []Check{
		{Code: "quarantine", Informational: true, Find: findQuarantined(q,
			"the node removes it once a quorum serves those shards; until then raftmetrics recover reads it",
			outbound.QuarantinedReplica, outbound.QuarantinedNode)},
		{Code: "quarantine_kept", Find: findQuarantined(q,
			"it may hold samples that no replica has; save them with raftmetrics recover before you delete it. "+
				"If it has a file DIVERGED, "+divergedRemedy,
			outbound.QuarantinedUnique)},
		{Code: "damaged_log_kept", Informational: true, Find: findQuarantined(q,
			"RECOVER_WITHOUT_LOG has replaced that Raft log; send recent samples again, repeat recent deletions, "+
				"whose samples may be back, and delete the log when you no longer need it",
			outbound.QuarantinedLog)},
	}
}

func findQuarantined(q QuarantineLister, advice string, kinds ...outbound.QuarantineKind) func() string {
	return func() string {
		var paths []string
		var bytes int64
		for _, one := range q.List() {
			if slices.Contains(kinds, one.Kind) {
				paths = append(paths, one.Path)
				bytes += one.Bytes
			}
		}
		if len(paths) == 0 {
			return ""
		}
		if more := len(paths) - pathsShownMax; more > 0 {
			paths = append(paths[:pathsShownMax], fmt.Sprintf("and %d more", more))
		}
		return fmt.Sprintf("%s of data is set aside in DATA_DIR (%s): %s",
			size(max(bytes, 1<<20)), strings.Join(paths, ", "), advice)
	}
}
