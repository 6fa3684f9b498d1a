package meta

import (
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// supported is the highest format level that this version reads and writes. It is a string, so that `make test-upgrade` can
// build a version of the next level with the linker's option -X. CONTRIBUTING.md, "A new format", says when to raise it.
var supported = "4"

const (
	// LevelSpecialValues is the level from which on logs of shards may have samples whose values are not finite.
	LevelSpecialValues cluster.FormatLevel = 2
	// LevelOwnKeys is the level from which on idempotency keys belong to their callers.
	LevelOwnKeys cluster.FormatLevel = 3
)

// LevelKeepValues is the level from which on writes may say that their stale markers replace no value.
const LevelKeepValues cluster.FormatLevel = 4

// LevelDeletedCount is the level from which on shards answer a deletion with the number of samples that it deleted.
const LevelDeletedCount cluster.FormatLevel = 3

// LevelListedNames is the level from which on nodes may ask each other for series of metrics that a pattern names.
const LevelListedNames cluster.FormatLevel = 3

// LevelLead is the level from which on nodes ask each other for the steps that lead into a range.
const LevelLead cluster.FormatLevel = 3

// LevelChunks is the level from which on files of shards have samples in packs, and may lack rollups.
const LevelChunks cluster.FormatLevel = 3

// LevelEvenShards is the level from which on a cluster may be founded with version 2 of the shard map.
const LevelEvenShards cluster.FormatLevel = 3

// LevelClaims is the level from which on nodes claim idempotency keys in frames of their own.
const LevelClaims cluster.FormatLevel = 3

// LevelSlots is the level from which on writes may name the slot of their scrape.
const LevelSlots cluster.FormatLevel = 3

// LevelDocuments is the level from which on the cluster's state may have documents.
const LevelDocuments cluster.FormatLevel = 3

// LevelExtendedSeries is the level from which on logs of shards may have series for which IsExtended holds.
const LevelExtendedSeries cluster.FormatLevel = 4

// LevelExperimentalRules is the level from which on stored rule files may use experimental functions of PromQL.
const LevelExperimentalRules cluster.FormatLevel = 4

// ErrNoDocumentsYet refuses documents while nodes of an earlier release may run, which would lose them.
var ErrNoDocumentsYet = fault.New(fault.Conflict, "upgrade_needed",
	"the cluster still writes the formats of an earlier release, which cannot keep this; once all nodes run this version, send POST /cluster/upgrade")

// FormatLevel returns the highest format level that this version reads and writes.
func FormatLevel() cluster.FormatLevel {
	level, err := strconv.ParseUint(supported, 10, 16)
	if err != nil {
		panic("the format level is " + strconv.Quote(supported) + ", not a number")
	}
	return cluster.FormatLevel(level)
}

// checkLevel returns an error for the state of a cluster that writes formats which this version cannot read.
func checkLevel(level cluster.FormatLevel) error {
	if level <= FormatLevel() {
		return nil
	}
	return fault.Newf(fault.Corrupt, "unknown_format",
		"the cluster was upgraded to format level %d, and this version reads levels up to %d; start a newer version", level, FormatLevel())
}
