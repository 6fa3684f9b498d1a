// Package contract is the test suite that every storage adapter must pass. Run runs it against the nodes of a Factory,
// and RunOnDisk adds the cases of an outbound.DiskStorage.
//
// The cases are in cases_*.go, by topic. Most compare the adapter with a simple reference (model.go, reference.go);
// differential.go does so with random samples and queries. Concurrent cases are in concurrency*.go. A Factory returns a
// Node, which is the storage with its disk; the tests of adapters/storage/memory have the shortest one.
package contract

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Options configure the adapter for a case.
type Options struct {
	SeriesMax  int  // series a shard; 0 means the adapter's default
	AmpleCache bool // a cache, if there is one, has room for the results of the case's queries
}

// Node is a storage adapter with its disk, which outlives its stores. It has one store at a time.
type Node interface {
	// Start opens a store on the node's disk, which is empty at first. No shard is open.
	Start() (outbound.Storage, error)
	// Stop closes the store gracefully and waits for its goroutines.
	Stop() error
	// Crash ends the store as the end of its process or of the power would: what Flush had not
	// returned for may be lost. It may be called while nothing else runs on the store.
	Crash() error
}

// Factory returns a node with an empty disk. The node may use tb, for example for a temporary directory. The suite
// stops every store that it starts.
type Factory func(tb testing.TB, options Options) Node

// env is the argument of a case: the test and the adapter.
type env struct {
	*testing.T
	factory Factory
}

// Run runs the whole suite against the nodes that f makes.
func Run(t *testing.T, f Factory) {
	t.Helper()
	for _, c := range []struct {
		name string
		run  func(env)
	}{
		{"New shard is empty", testNewShard},
		{"Append is visible at once", testVisibility},
		{"Append keeps none of its arguments", testNoAliasing},
		{"Ranges are inclusive", testRanges},
		{"Windows are aligned and hold late data", testWindows},
		{"Windows at the ends of time", testEdgeWindows},
		{"Groups and matchers", testGroups},
		{"Names are data", testNames},
		{"Duplicates are kept", testDuplicates},
		{"Extreme values", testExtremes},
		{"Latest and its ties", testLatest},
		{"Latest of ended series", testLatestEnded},
		{"Ranges that begin in an hour", testPartsOfHours},
		{"Flush keeps exactly the cut", testFlush},
		{"Flush without a cut", testFlushNothing},
		{"State alone is durable", testStateAlone},
		{"Cuts merge", testCutsMerge},
		{"Pages of a state", testPages},
		{"Shards are apart", testShards},
		{"Series limit", testSeriesLimit},
		{"Series by number", testNumbers},
		{"Large flushes", testLarge},
		{"Replacing samples", testReplace},
		{"Replacing samples beside events", testEvents},
		{"Deletions", testDelete},
		{"Deletions by label", testDeleteByLabel},
		{"Deletions by label and rankings", testDeleteRankings},
		{"Deletions and restarts", testDeleteRestart},
		{"Cut-offs", testRetain},
		{"Cut-offs that fall", testRetainLonger},
		{"Boundary of the archive", testBound},
		{"Removed series", testRemoveEmpty},
		{"Ended series", testEnded},
		{"Ended series and limits", testEndedLimits},
		{"Ended series in snapshots", testEndedSnapshot},
		{"Ended series in listings with an end", testEndedListings},
		{"Listings of active series", testActiveListings},
		{"Ended series beyond the memory of a query", testManyEnded},
		{"Tag keys of ended series", testEndedTagKeys},
		{"Ended series during queries", testEndedConcurrency},
		{"Ended series in a random history", testEndedHistory},
		{"Largest metric", testLargestMetric},
		{"Numbers of removed series", testRemovedNumbers},
		{"Snapshots without removed series", testRemovedSnapshot},
		{"Snapshots carry what is forgotten", testForgottenSnapshot},
		{"Queries during deletions and replacements", testForgetConcurrency},
		{"Listings", testListings},
		{"Listings with an end", testListingsBefore},
		{"Advanced queries", testQueries},
		{"Repeated queries see every change", testRepeated},
		{"Repeated queries after a snapshot", testRepeatedSnapshot},
		{"Repeated queries in a random history", testRepeatedHistory},
		{"Steps that lead into a range", testLeads},
		{"Windows before a range", testPrevious},
		{"Gate admits small writes", testGate},
		{"Canceled context", testCancel},
		{"Queries during appends and flushes", testConcurrency},
		{"Snapshots move a shard", testSnapshot},
		{"Snapshots are kept while they are read", testSnapshotKept},
		{"Damaged snapshots are rejected", testSnapshotDamaged},
		{"Received snapshots outlive a crash", testSnapshotPending},
		{"Snapshots during writes and queries", testSnapshotsDuringQueries},
		{"Removed shards are empty", testRemove},
		{"Equal to a dumb reference", testDifferential},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(env{T: t, factory: f}) })
	}
}
