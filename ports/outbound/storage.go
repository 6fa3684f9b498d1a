package outbound

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
)

// Storage stores the shards of one node.
//
// The path of a sample: Append puts it into memory. Cut freezes what is in memory, together with the state of the log
// that belongs to it. Flush makes the cut durable. Compact joins flushed runs into larger ones.
//
// A storage that has files implements DiskStorage.
type Storage interface {
	ShardWriter
	ShardReader
	ShardKeeper
	Snapshots

	// MemtableBytes returns, at once, the memory of the recent samples of all shards.
	MemtableBytes() int64
}

// AppliedState is a position in a shard's log, with the state that must be stored atomically with the samples
// up to that position.
type AppliedState struct {
	Index      uint64
	Term       uint64
	LogTime    time.Duration
	Membership []byte // voter configuration as of Index, in replication's encoding; nil before the first one
	Machine    []byte // the state machine's state (sessions, idempotency keys) as of Index, in its own encoding
	Pages      []Page // the part of Machine that is too large to write with each flush; ascending by Number
}

// Page is a part of a state machine's state. It is written once and never changes. Receivers must not change
// Data.
type Page struct {
	Number uint64 // from 1; greater than the number of every earlier page of the shard's log
	Data   []byte // nil if the shard's storage already has it, see ShardKeeper
}

// Columns are samples of one shard in log order, as parallel columns of equal length. Samples of one series
// are mostly adjacent. A receiver must not change the slices, nor keep them or the memory of the strings after
// the call returns: it copies a key before it keeps it.
type Columns struct {
	Keys []string // canonical series keys, each once; "" for a series that is identified by Numbers
	// Numbers identifies series by their numbers, see ShardWriter. It is nil, or has for each of Keys the
	// series number plus one, or 0 for a series that is identified by its key. A series that is identified by
	// its number was defined earlier in the log.
	Numbers    []uint32
	Series     []uint32  // for each sample: index into Keys
	Timestamps []int64   // for each sample: metric.Timestamp
	Values     []float64 // for each sample: finite, or one of the special values of package metric
	// Rule says what becomes of earlier samples with the same series and timestamp. Storage follows Rule.Replaces,
	// KeepsTies and ReplacesEvents; the state machine resolves everything else first.
	Rule write.Rule
	// Identities is nil, or has one for each sample of a merge. Storage ignores it.
	Identities []merge.Identity
	// DropExpired drops the samples before their metric's cut-off and stores the rest, where Append would reject the
	// columns as a whole. It is for writes that were acknowledged on that condition.
	DropExpired bool
	// FromArchive admits samples of closed days, see archive.Boundary.Load.
	FromArchive bool
	// Limits bound the series of the shard. They come with the samples, so every replica applies the same ones.
	Limits SeriesLimits
}

// Resize sets the number of samples, reusing the memory if it is large enough. The caller sets all of them.
func (c *Columns) Resize(samples int) {
	c.Series = slices.Grow(c.Series[:0], samples)[:samples]
	c.Timestamps = slices.Grow(c.Timestamps[:0], samples)[:samples]
	c.Values = slices.Grow(c.Values[:0], samples)[:samples]
}

// SeriesSample is a stored sample of a series that some Columns have.
type SeriesSample struct {
	Key    uint32 // index in Columns.Keys
	Series metric.Series
	At     metric.Timestamp
	Value  float64
}

// SeriesHead is the key of a series, and its newest sample if it has any.
type SeriesHead struct {
	Key        []byte
	HasSamples bool
	At         metric.Timestamp
	Value      float64
}

// SeriesLimits bound the active series of a shard. Beyond them new series are rejected, and beyond twice as many also
// ended ones that return. Active ones never are.
type SeriesLimits struct {
	Shard  int // 0: metric.SeriesPerShardMax
	Metric int // series of one metric in the shard; 0: not limited
}

// RejectedSeriesError is the cause of the error series_limit.
type RejectedSeriesError struct {
	Keys []uint32 // the series that do not fit, as indexes in Columns.Keys, ascending
}

// Error implements error.
func (r *RejectedSeriesError) Error() string {
	return fmt.Sprintf("%d new series are rejected", len(r.Keys))
}

// DeletionMetricsMax bounds the metrics of one Deletion.
const DeletionMetricsMax = 1000

// Deletion selects samples to delete: those in Range of the series of its Metrics that match.
type Deletion struct {
	Metric   metric.Metric
	Others   []metric.Metric // further metrics, each once
	Matchers metric.Matchers // zero: all series
	Range    calendar.TimeRange
	// Keys, unless empty, replace Matchers. They are distinct series of the metrics, and no part of a command.
	Keys []string
	// WholeRecords applies Range to the times of records. The state machine resolves it; storage ignores it.
	WholeRecords bool
}

// Metrics returns Metric and Others.
func (d Deletion) Metrics() []metric.Metric { return append([]metric.Metric{d.Metric}, d.Others...) }

// SeriesCount is the number of a shard's series.
type SeriesCount struct {
	Stored int // active ones, which count against SeriesLimits
	Empty  int // of these, without samples: all were deleted or have expired
	Ended  int // further ones, see ShardWriter.EndSeries
}

// Ending selects the series that end: those whose newest sample is older than Before.
type Ending struct {
	Before metric.Timestamp
	Limit  int // of the shard's ended series
}

// EndingPolicy says when series end. The zero EndingPolicy ends none.
type EndingPolicy struct {
	After time.Duration // without a sample
	Limit int           // see Ending
}

// At returns the Ending as of a time. Before is a whole minute, so that repeated Endings cost a shard nothing.
func (p EndingPolicy) At(now time.Time) Ending {
	before := metric.Timestamp(now.Add(-p.After).Truncate(time.Minute).UnixMicro())
	return Ending{Before: min(max(before, metric.TimestampMin), metric.TimestampMax), Limit: p.Limit}
}

// ShardWriter changes what shards hold, in the order of their logs. Calls for one shard that change it must be serial.
// Queries see the effect when a method returns. It is durable after a later Cut and Flush, which also free the space of
// what was deleted over time.
type ShardWriter interface {
	// Append adds samples. Queries see them when it returns; they are durable after a later Cut and Flush. Calls for
	// one shard must be serial. Append defines series that are new to the shard and numbers them in order of
	// appearance.
	//
	// It rejects columns as a whole, and changes nothing, with one of these errors. Equal content gets the same one on
	// every replica.
	//   - series_limit (Unprocessable), with a RejectedSeriesError: new series would exceed Limits
	//   - timestamp_expired (Unprocessable): a sample is before its metric's cut-off
	//   - timestamp_archived (Unprocessable): a sample is of a closed day, see Bound
	//   - series_removed (Conflict): Numbers has the number of a removed or ended series
	//
	// Any other error means that the shard's storage is broken. Corrupt is returned for a series number that was never
	// assigned, because then this replica's series differ from those of the others.
	Append(ctx context.Context, id shard.ID, columns Columns) error
	// Delete deletes the selected samples that came earlier in the log. Samples that come later are kept,
	// whatever their timestamps. existed reports whether one of the metrics had a series with samples before, matching
	// or not, and is the same on every replica. A series without samples no longer exists until a new sample brings it
	// back.
	Delete(ctx context.Context, id shard.ID, d Deletion) (existed bool, err error)
	// Retain sets the cut-offs of all metrics, including metrics that do not exist yet. Earlier samples in the log that
	// are before their cut-off are deleted permanently. Later ones are rejected, see Append. Cut-offs of a newer epoch
	// replace older ones, whether they are higher or lower. Within one epoch cut-offs only rise. Cut-offs of an older
	// epoch are ignored.
	Retain(ctx context.Context, id shard.ID, cutoffs metric.Cutoffs) error
	// Bound moves the boundary of the archive, see archive.Boundary.With. Later samples before Closed are
	// rejected, see Append. Cutoff is a further cut-off, whatever Retain sets. Both spare the cluster's own metrics.
	Bound(ctx context.Context, id shard.ID, b archive.Boundary) error
	// RemoveEmptySeries removes all series of a shard that have no samples, because these were deleted or have
	// expired, and returns how many. It gives the same result on every replica. Calls must be serial with Append. It
	// is durable after a later Cut and Flush. The numbers of removed series are never used again: a series that
	// comes back gets a new one.
	RemoveEmptySeries(ctx context.Context, id shard.ID) (removed int, err error)
	// EndSeries ends the active series that have samples, but none at or after e.Before, and returns how many. If the
	// shard would have more than e.Limit ended series, only those with the lowest numbers end. It gives the same result
	// on every replica. Calls must be serial with Append. It is durable after a later Cut and Flush.
	//
	// An ended series does not count against SeriesLimits, and need not take memory. Readers see it as before, except
	// in rankings. It cannot be identified by its number. An Append that has its key makes it active again, under its
	// old number. An ended series that loses all samples is removed at once.
	EndSeries(ctx context.Context, id shard.ID, e Ending) (ended int, err error)
	// CountIdle returns how many series EndSeries would end without a limit; 0 if the shard is not open here.
	CountIdle(id shard.ID, before metric.Timestamp) int

	// A series has the same number on every replica, because it is numbered where it first appears in the log. So a
	// number that one replica has learnt by applying the log may be used in any later proposal to any leader: every
	// replica has applied the definition before it applies that proposal. If it has removed the series meanwhile,
	// Append says so. That does not hold for a replica with entries that the quorum has lost, see
	// ShardStatus.SharesHistory.

	// SeriesEpoch returns, at once, an identifier of the storage that holds the shard's series on this node. Series
	// numbers that were read in an epoch are valid as long as SeriesEpoch returns it. Removing or ending series ends an
	// epoch. Epochs are unique within a process. 0 means that the shard is not open here.
	SeriesEpoch(id shard.ID) uint32
	// SeriesNumbered returns, at once, how many numbers the shard has assigned here, which is the highest that
	// Columns.Numbers may have; 0 if the shard is not open here.
	SeriesNumbered(id shard.ID) uint32
	// NumberSeries sets numbers[i] to the number of the series keys[i] plus one, or to 0 if the shard has not applied
	// that series here yet, or it has ended. Both slices must have the same length. It returns the epoch in which the
	// numbers are valid.
	NumberSeries(id shard.ID, keys []string, numbers []uint32) (epoch uint32)
	// NewestSince returns the newest sample of each series of columns, where that is at or after a time. It is the same
	// on every replica. Calls must be serial with Append. An error means that the shard's storage is broken.
	NewestSince(ctx context.Context, id shard.ID, columns Columns, from metric.Timestamp) ([]SeriesSample, error)
	// DescribeSeries calls visit with the index of each of numbers, as in Columns, that is an active series. The key is
	// valid during the call. It is the same on every replica, and does not block. Calls must be serial with Append.
	DescribeSeries(id shard.ID, numbers []uint32, visit func(int, SeriesHead))
	// CountSeries returns, at once, how many of its series a shard stores; zero if it is not open here.
	CountSeries(id shard.ID) SeriesCount
	// LargestMetric returns, at once, the metric with most active series in a shard, and their number. It returns the
	// zero value if there is none. Of several it may return another one than other replicas do.
	LargestMetric(id shard.ID) (name metric.Metric, series int)
	// MetricsAfter returns, at once, the metrics of which a series has its newest sample after a time; none if the
	// shard is not open here.
	MetricsAfter(id shard.ID, at metric.Timestamp) []metric.Metric

	// A proposed write can no longer be rejected, so it must be admitted first.

	// AwaitMemory waits until bytes more of recent samples fit into memory. If ctx ends first, it returns Exhausted
	// (memtable_full) with a time after which to retry.
	AwaitMemory(ctx context.Context, bytes int) error
	// Admit is AwaitMemory, but returns DiskFull (disk_full) at once while free disk space is below the low-water mark.
	Admit(ctx context.Context, bytes int) error
	// AdmitToReserve is Admit with a much lower low-water mark, for the writes on which alerts depend.
	AdmitToReserve(ctx context.Context, bytes int) error
}

// ShardReader reads what shards hold.
type ShardReader interface {
	// Partials returns the merged table of all samples in shards that q selects. Each sample that was appended
	// before the call counts exactly once. Exceeded limits give the errors of package aggregate.
	Partials(ctx context.Context, shards []shard.ID, q aggregate.Query) (aggregate.Table, error)
	// ReadSamples returns the samples in shards that q selects: each that was appended before the call once, without
	// those that others replaced. The selectors are read in quick succession: a sample that is appended during the call
	// may be in the result of a later one only. It returns Unprocessable (too_many_samples) for more than
	// rawdata.SamplesMax. Columns may be shared and must not be modified.
	ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error)
	// PlanPage estimates, at far less than the cost of reading it, where a page of the shards' samples ends.
	PlanPage(ctx context.Context, shards []shard.ID, q rawdata.PageQuery) (rawdata.PagePlan, error)
	// Pushdown returns what rangefunc.Compute does with the samples of q, with the errors of both. It may need less
	// memory.
	Pushdown(ctx context.Context, shards []shard.ID, q rangefunc.Query) (rangefunc.Result, error)
	// Latest returns the newest finite sample of the selected series in shards, and whether there is one. Ties are
	// decided as in inbound.Queries. With q.WithoutSlot it returns reads.ErrNeedsSlot instead of searching many series
	// or reading a file.
	Latest(ctx context.Context, shards []shard.ID, q reads.Latest) (metric.Sample, bool, error)
	// ListSeries returns the items in shards that l selects, ascending bytewise and without duplicates. If there are
	// more than l.Limit, it returns the first l.Limit+1. Series without samples do not count.
	ListSeries(ctx context.Context, shards []shard.ID, l metric.Listing) ([]string, error)
	// Boundary returns, at once, the shard's boundary of the archive, which is at least the one that any finished read
	// has seen. It returns false if the shard is not open here.
	Boundary(id shard.ID) (archive.Boundary, bool)
	// PinContent pins, at once, everything appended to the shard so far, and returns a function that computes its
	// digest. Later appends, cuts and flushes do not change the result. PinContent must not run concurrently with
	// Append of the same shard. The pinned content takes memory until the function is called or garbage collected.
	PinContent(id shard.ID) (PinnedContent, error)
}

// ShardKeeper makes what shards hold durable, together with the state that belongs to it, and opens and removes it.
type ShardKeeper interface {
	// Open opens the shard's storage, or creates it. It returns the durable applied state without the Data of
	// its pages, or the zero state for a new shard. It returns Corrupt if stored data fails its check.
	Open(ctx context.Context, id shard.ID) (AppliedState, error)

	// Destroy and Quarantine must not run concurrently with Append or Cut of the shard. Running queries fail with an
	// error that says they can be retried. Afterwards the shard is closed, and Open starts with an empty one.

	// Destroy deletes everything that is stored of the shard, open or not. The deletion is durable when it
	// returns. After a crash the shard is either empty or unchanged.
	Destroy(ctx context.Context, id shard.ID) error
	// Quarantine is like Destroy, but a storage on disk keeps the shard's files for disaster recovery, in addition to
	// those of earlier calls.
	Quarantine(ctx context.Context, id shard.ID) error

	// NeedsCut reports, at once, whether the shard has enough recent samples for a cut.
	NeedsCut(id shard.ID) bool
	// Cut freezes everything appended so far as the content of state. It returns at once. It must not run
	// concurrently with Append of the same shard. If the previous cut is not flushed yet, the two become one.
	Cut(id shard.ID, state AppliedState)
	// Flush writes the shard's cut with its state in one atomic step, and returns the index of the newest durable
	// state. What it wrote survives a power failure once it returns. Without a cut it returns at once. After an
	// error the cut stays readable and the next Flush writes it again, unless the error's kind is Corrupt.
	Flush(ctx context.Context, id shard.ID) (durable uint64, err error)
	// PagesStored returns, at once, the number of the newest durable page. Later cuts may omit the Data of pages up to
	// that number. Such a page stays readable as long as cuts list it.
	PagesStored(id shard.ID) uint64
	// ReadPage returns the Data of a page that the newest durable state lists. It returns Corrupt if the page
	// is missing.
	ReadPage(ctx context.Context, id shard.ID, number uint64) ([]byte, error)
	// NeedsCompaction reports, at once, whether a compaction would speed up queries or free disk space, or sealed
	// files are due to be written, erased or scrubbed.
	NeedsCompaction(id shard.ID) bool
	// Compact does one bounded step and reports whether there is more to do. A step may also seal samples, erase
	// deleted ones from a sealed file, or check such a file's checksum. With all set, it compacts everything that it
	// can, not only what is worthwhile, and that includes sealing and erasing. If ctx ends it stops early and loses
	// nothing.
	Compact(ctx context.Context, id shard.ID, all bool) (more bool, err error)
}
