// Package compaction moves what shards have applied from memory to disk, and merges what was written.
//
// The main type is Maintainer: New, then Run until the node stops. A shard is flushed when it has many recent samples, when
// they are an hour old, when writes wait for memory, and before the node stops. Each flush takes these steps:
//
//  1. Machine.Cut freezes what the shard has applied; it may also have done so by itself.
//  2. Flusher.Flush writes that to the shard's file.
//  3. outbound.Replication removes the entries of the Raft log that the file now covers.
//  4. Merger.Merge merges small runs of the file, one shard at a time.
//
// What fails is tried again, after longer and longer pauses. Flush does all of it at once, when an operator asks for it and
// before replicas are compared. Read run.go next, which has the loop, then merge.go.
package compaction

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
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
	// mergesMax bounds the merges under way at once. One leaves the other core to writes and queries.
	mergesMax = 1
	// StopTimeoutDefault bounds the flushes of a stop. With all else that a stop does it stays below the 30 seconds
	// after which Kubernetes and our docker-compose.yml kill a process.
	StopTimeoutDefault = 15 * time.Second

	tickEvery = time.Second // between looks at ages and due retries
)

// retryBackoff is the delay after a failed flush or compaction of a shard.
var retryBackoff = backoff.Exponential{First: time.Second, Max: time.Minute}

// Options are what a Maintainer works with.
type Options struct {
	Machine     Machine
	Flusher     outbound.ShardKeeper
	Merger      outbound.ShardKeeper // nil: there is nothing to merge
	Replication outbound.Replication // is told what is durable
	// Short has a value when a write waits for memory that only a cut can free; nil: none ever does.
	Short       <-chan struct{}
	Clock       outbound.Clock
	Timer       outbound.Timer
	AgeMax      time.Duration // 0: AgeMaxDefault
	FlushesMax  int           // 0: FlushesMaxDefault
	StopTimeout time.Duration // 0: StopTimeoutDefault
	Observer    outbound.Observer
}

// Maintainer flushes and merges a node's shards in the background.
type Maintainer struct {
	options  Options
	requests chan request
}

// request asks Run to flush and merge everything; it answers once.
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
	if o.Merger == nil {
		o.Merger = noMerger{}
	}
	return &Maintainer{options: o, requests: make(chan request)}
}
