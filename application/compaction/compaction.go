// Package compaction flushes what shards have applied from memory to disk, and compacts what was written.
//
// The main type is Maintainer: New, then Run until the node stops. A shard is flushed when it has many recent samples,
// when they are an hour old, when writes wait for memory, and before the node stops. Each flush takes these steps:
//
//  1. Machine.Cut freezes what the shard has applied; it may also have done so by itself.
//  2. Flusher.Flush writes that to the shard's file.
//  3. outbound.Replication removes the entries of the Raft log that the file now covers.
//  4. Compactor.Compact joins small runs of the file, one shard at a time.
//
// Failures are retried with backoff. Flush does all of it at once, at an operator's request and before replicas are
// compared. Read run.go next, which has the loop, then compact.go.
package compaction

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// Machine is the state machine, see package apply.
type Machine interface {
	// Shards returns the shards of this node, ascending.
	Shards() []shard.ID
	// Applied returns the index of the newest entry that the shard has applied.
	Applied(id shard.ID) uint64
	// Cut freezes what the shard has applied; false when there is nothing new to freeze.
	Cut(id shard.ID) bool
	// CutReady returns a channel that holds a value while TakeCut may have shards.
	CutReady() <-chan struct{}
	// TakeCut returns the shards that were cut since the call before.
	TakeCut() []shard.ID
}

// Limits and defaults of a Maintainer.
const (
	// AgeMaxDefault is how long an applied entry may wait to be flushed.
	AgeMaxDefault = time.Hour
	// FlushesMaxDefault bounds the flushes under way at once.
	FlushesMaxDefault = 2
	// compactionsMax bounds concurrent compactions. One leaves the other core to writes and queries.
	compactionsMax = 1
	// StopTimeoutDefault bounds the flushes of a stop. With all else that a stop does it stays below the 30 seconds
	// after which Kubernetes and our docker-compose.yml kill a process.
	StopTimeoutDefault = 15 * time.Second

	tickEvery = time.Second // between checks of ages and due retries
)

// retryBackoff is the delay after a failed flush or compaction of a shard.
var retryBackoff = backoff.Exponential{First: time.Second, Max: time.Minute}

// Options are what a Maintainer works with.
type Options struct {
	Machine     Machine
	Flusher     outbound.ShardKeeper
	Compactor   outbound.ShardKeeper
	Replication outbound.Replication // is told what is durable
	// Short has a value when a write waits for memory that only a cut can free; nil: none ever does.
	Short       <-chan struct{}
	Clock       outbound.Clock
	Timer       outbound.Timer
	AgeMax      time.Duration // 0: AgeMaxDefault
	FlushesMax  int           // 0: FlushesMaxDefault
	StopTimeout time.Duration // 0: StopTimeoutDefault
	Observer    outbound.Observer
	Watchdog    progress.Watchdog // may be nil
}

// Maintainer flushes and compacts a node's shards in the background.
type Maintainer struct {
	options  Options
	requests chan request
}

// request makes Run flush and compact everything. done receives one result.
type request struct{ done chan error }

// New returns a Maintainer; Run does the work.
func New(o Options) *Maintainer {
	if o.AgeMax == 0 {
		o.AgeMax = AgeMaxDefault
	}
	if o.FlushesMax == 0 {
		o.FlushesMax = FlushesMaxDefault
	}
	if o.StopTimeout == 0 {
		o.StopTimeout = StopTimeoutDefault
	}
	return &Maintainer{options: o, requests: make(chan request)}
}
