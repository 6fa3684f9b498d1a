package outbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Outbox holds this node's records of the samples that wait for remote write. It may have gaps: a record that cannot be
// written or is damaged is logged and missing, so that storing never fails for it. It is safe for concurrent use.
type Outbox interface {
	// Append adds a record, also in a gap, unless the outbox has it. It does not keep the record's memory.
	Append(id shard.ID, r outbox.Record)
	// Read returns consecutive records that begin in a range, from the first one that the outbox has. It returns at
	// least one if there is any, and at most about a megabyte.
	Read(id shard.ID, r outbox.Range) ([]outbox.Record, error)
	// Gaps returns the parts of a range that the outbox lacks, ascending.
	Gaps(id shard.ID, r outbox.Range) []outbox.Range
	// Rewind forgets the records from a position on.
	Rewind(id shard.ID, end uint64)
	// Trim frees the space of records before a position, as far as that is possible.
	Trim(id shard.ID, floor uint64)
	// Shrink removes the oldest records of the largest shards until the outbox has at most this size.
	Shrink(bytes int64)
	// Sizes returns the bytes of each shard that has records.
	Sizes() map[shard.ID]int64
}

// Destinations are the entries of remote_write in this node's configuration.
type Destinations interface {
	// Current returns them without blocking. Those whose settings have not changed are equal to earlier results.
	Current() []Destination
	// Changed returns a channel that is closed when the configuration changes. Call it before Current.
	Changed() <-chan struct{}
}

// DestinationSettings are the settings of a destination that decide when requests are sent.
type DestinationSettings struct {
	ID             uint64 // the same on all nodes; never 0
	Name, URL      string // without secrets
	RequestSamples int
	BatchWait      time.Duration // how long samples may wait for more
	Backoff        backoff.Exponential
	HasExemplars   bool
}

// Destination is a receiver of remote write. It is safe for concurrent use.
type Destination interface {
	// Settings returns its settings, which never change.
	Settings() DestinationSettings
	// NewRequest returns, without blocking, one request for samples, which it keeps. It leaves out those that the
	// destination's configuration drops.
	NewRequest(samples []outbox.Sample) SendRequest
}

// SendRequest is a request to a destination, for one goroutine.
type SendRequest interface {
	// Send makes a further attempt to deliver it, within the destination's timeout.
	Send(ctx context.Context) SendResult
}

// SendResult is the outcome of an attempt to deliver samples.
type SendResult struct {
	Err error // nil if the request was accepted; it has no secrets
	// Retry says that the request must be sent again, not before RetryAfter has passed. No counts are set then.
	Retry      bool
	RetryAfter time.Duration
	// IsBlocked says that the retry is for the destination's URL or credentials, which an operator may have to fix.
	IsBlocked bool
	// MayBeStored says that the receiver may have stored samples of the attempt that must be retried.
	MayBeStored bool
	// MayBeDuplicate says that a receiver which already has the samples could have responded with Err.
	MayBeDuplicate bool

	Sent, Rejected int
	Dropped        int    // samples that were left out for DropReason
	DropReason     string // is also set if only exemplars were left out
}

// SendingObserver receives the events of sending. Its methods must not block.
type SendingObserver interface {
	TaskObserver
	// SamplesNotSent reports samples that a destination will never get.
	SamplesNotSent(destination, reason string)
}
