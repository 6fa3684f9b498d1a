package outbound

import (
	"context"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// ObjectStores opens stores with this node's credentials.
type ObjectStores interface {
	// Open returns, at once, the store at a URL. It returns Invalid for a URL that names none.
	Open(url string) (ObjectStore, error)
}

// StoreProber tests stores.
type StoreProber interface {
	// ProbeConditions writes and deletes an object, and reports whether the store honours conditional writes. It
	// returns Unprocessable (conditional_writes_refused) for a store that accepts only others.
	ProbeConditions(ctx context.Context, url string) (honoured bool, err error)
}

// SeriesSource yields the samples of one day, ascending by metric and then by series key.
type SeriesSource interface {
	// Next returns the next series, which is valid until the next call, or io.EOF. A long series may come in several
	// consecutive pieces.
	Next(ctx context.Context) (rawdata.Series, error)
}

// SampleVisitor receives consecutive samples of a series. It must not keep the slices.
type SampleVisitor func(series metric.Series, times []int64, values []float64) error

// ArchiveFiles writes and checks the objects of days in the archive at a URL. An object that is missing, damaged or out
// of reach gives an error that names it.
type ArchiveFiles interface {
	// WriteDay stores the samples of source under the names of attempt, the manifest last. It reports false, and
	// stores nothing, if there are none.
	WriteDay(
		ctx context.Context, url string, day archive.Day, attempt string, source SeriesSource,
	) (archive.Version, bool, error)
	// Rewrite stores a version of the day without the hidden samples. It returns old itself if that has none of them,
	// and reports false if no sample is left.
	Rewrite(
		ctx context.Context, url string, old archive.Version, attempt string, hidden archive.Hidden,
	) (archive.Version, bool, error)
	// ReadDay passes the samples of a version that are not hidden to visit, in the order in which they were written.
	ReadDay(ctx context.Context, url string, v archive.Version, hidden archive.Hidden, visit SampleVisitor) error
	// Manifest reads a version's manifest from the store, not from a cache, and verifies it.
	Manifest(ctx context.Context, url string, v archive.Version) (archive.Manifest, error)
	// Verify reads all objects of a version from the store, not from a cache, and checks them against its manifest.
	Verify(ctx context.Context, url string, v archive.Version) error
	// VerifyObject is Verify for one object of a manifest.
	VerifyObject(ctx context.Context, url string, o archive.Object) error
	// WriteMonth derives monthly files from versions of one calendar month, which ascend, and stores them under the
	// names of attempt.
	WriteMonth(ctx context.Context, url string, days []archive.Version, attempt string) (archive.Month, error)
	// VerifyMonth is Verify for monthly files.
	VerifyMonth(ctx context.Context, url string, m archive.Month) error
	// TakeMonthDamage reports, without blocking, whether a query on this node has found these monthly files damaged
	// since the last call. Missing ones do not count: this node alone may lack the mount.
	TakeMonthDamage(v archive.Version) bool
	// WriteProbe stores a version without samples, and returns it with the name of its only object, the manifest.
	WriteProbe(ctx context.Context, url, attempt string) (_ archive.Version, object string, _ error)
}

// DamagedVersion returns the version of which an error names a missing or damaged object, if there is one.
func DamagedVersion(err error, versions []archive.Version) (archive.Version, bool) {
	for _, v := range versions {
		if IsArchiveDamage(err) && strings.Contains(fault.From(err).Message(), "day="+v.Day.String()+"/") {
			return v, true
		}
	}
	return archive.Version{}, false
}

// CodeObjectDamaged is the code of an error about an archive's object that has other bytes than were written.
const CodeObjectDamaged = "archive_object_damaged"

// IsArchiveDamage reports whether an error of ArchiveFiles or ArchiveReader is about a missing or damaged object.
func IsArchiveDamage(err error) bool {
	f := fault.From(err)
	return f != nil && (f.Code() == "archive_object_missing" || f.Code() == CodeObjectDamaged)
}

// StallAfter is the time without progress after which a store counts as stalled.
const StallAfter = 2 * time.Second

// ArchiveReader reads archived days. Each method returns what its namesake in ShardReader would if shards had exactly
// the view's samples that are not hidden. An object that is missing, damaged or out of reach gives an error that names
// it, never a partial result.
type ArchiveReader interface {
	// Stalled returns, without blocking, the longest time for which a running download of a query has made no progress.
	Stalled(url string) time.Duration
	// ArchivePartials takes no query that NeedsLead. SeriesKnown is set only if the table has a group.
	ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error)
	ArchiveSamples(ctx context.Context, view archive.View, q rawdata.Query) (rawdata.Result, error)
	ArchivePlanPage(ctx context.Context, view archive.View, q rawdata.PageQuery) (rawdata.PagePlan, error)
	// ArchivePushdown also rejects a part, as Crowded, if one range of all its series exceeds the memory budget.
	ArchivePushdown(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error)
	ArchiveLatest(
		ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
	) (metric.Sample, bool, error)
	// ArchiveSeries returns nothing for rankings, which count active series.
	ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) ([]string, error)
}
