package faults

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
)

// sealOptions make nodes seal from 256 samples on. So flushedBatch gets a file of its own, and deletedBatch shares one
// with the next day, which its erasure has to rewrite.
var sealOptions = []string{"RAFTMETRICS_TEST_SEAL_BYTES=4096", "RAFTMETRICS_TEST_SCRUB_PERIOD=3s"}

var (
	// sealingNode has a sealed file, a head, and samples in its log whose flush causes the next seal.
	sealingNode = &fixture{nodes: 1, options: sealOptions, steps: slices.Concat(history, []step{(*rig).checkSealed})}
	// sealedNode has two sealed files, and late samples of the first one's day in its head.
	sealedNode = &fixture{nodes: 1, options: sealOptions, base: sealingNode, steps: []step{
		(*rig).start, (*rig).saveDashboard, (*rig).flush, write(lateBatch), (*rig).flush,
	}}
	sealedBackupOnly = &fixture{nodes: 1, options: sealOptions, base: sealedNode, steps: backupOnly.steps}

	// The logs of sealedCluster lack their beginning, like any whose shard has grown to a seal. Otherwise recover would
	// replay them until the next flush truncates them, which may come before a read or the scrub meets the damage.
	sealedCluster = &fixture{nodes: 3, options: sealOptions, steps: slices.Concat(
		[]step{
			(*rig).serveAll,
			(*rig).lengthenLog,
			retry((*rig).flush),
		},
		wholeCluster.steps,
		[]step{(*rig).checkSealed},
	)}
	sealedLaggingCluster = &fixture{
		nodes: 3, options: sealOptions, steps: slices.Concat(laggingCluster.steps, []step{(*rig).checkSealed}),
	}

	sealedPhases = []phase{
		{
			name: "sealed-snapshot", fixture: sealedLaggingCluster, from: "snapshot", only: "shards",
			steps: []step{(*rig).start, retry((*rig).checkReplicas)},
		},
		{name: "sealed-start", fixture: sealedNode, only: "shards", steps: []step{(*rig).start, retry((*rig).read)}},
		{name: "sealed-restore", fixture: sealedBackupOnly, only: "shards", steps: []step{(*rig).restore}},
		{name: "sealed-backup", fixture: sealedNode, setUp: started, steps: []step{(*rig).backUp}},
		{
			name: "sealing", fixture: sealingNode, setUp: started, from: "sealing-",
			steps: []step{(*rig).flush, write(newBatch)},
		},
		// The first deletion takes a whole day of a sealed file, and the second one a part of a day.
		{
			name: "erasure", fixture: sealedNode, setUp: started, only: "shards",
			steps: []step{remove(deletedBatch), (*rig).flush, remove(loggedBatch), (*rig).flush},
		},
	}

	sealedDamages = []damage{
		{name: "sealed-damage-all", fixture: sealedCluster, only: "shards", copies: 3, check: (*rig).checkLastCopy},
		{name: "sealed-damage-one", fixture: sealedCluster, only: "shards", copies: 1, check: (*rig).checkHealing},
		{name: "sealed-damage-single", fixture: sealedNode, only: "shards", copies: 1, check: (*rig).checkLastCopy},
		{name: "sealed-damage-backup", fixture: sealedBackupOnly, copies: 1, check: (*rig).checkDamagedBackup},
	}
)

// checkSealed requires a sealed file on each node, without which a fixture would test nothing new.
func (r *rig) checkSealed(context.Context) error {
	for _, n := range r.fleet.Nodes {
		if files, _ := filepath.Glob(filepath.Join(n.Dir, "shards", "*", "*.sealed")); len(files) == 0 {
			return fmt.Errorf("%s has no sealed file", n.Name)
		}
	}
	return nil
}
