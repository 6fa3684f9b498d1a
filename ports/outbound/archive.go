package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// ObjectStores opens stores with this node's credentials.
type ObjectStores interface {
	// Open returns, at once, the store at a URL. It returns Invalid for a URL that names none.
	Open(url string) (ObjectStore, error)
}

// SeriesSource yields the samples of one day, ascending by metric and then by series key.
type SeriesSource interface {
	// Next returns the next series, which is valid until the next call, or io.EOF. A long series may come in several
	// consecutive pieces.
	Next(ctx context.Context) (rawdata.Series, error)
}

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
	// Manifest reads a version's manifest from the store, not from a cache, and verifies it.
	Manifest(ctx context.Context, url string, v archive.Version) (archive.Manifest, error)
	// Verify reads all objects of a version from the store, not from a cache, and checks them against its manifest.
	Verify(ctx context.Context, url string, v archive.Version) error
}

// ArchiveQuerier reads archived days. Each method returns what its namesake in ShardQuerier would if shards had exactly
// the view's samples that are not hidden. An object that is missing, damaged or out of reach gives an error that names
// it, never a partial result.
type ArchiveQuerier interface {
	// ArchivePartials takes no query that NeedsLead. SeriesKnown is set only if the table has a group.
	ArchivePartials(ctx context.Context, view archive.View, q aggregate.Query) (aggregate.Table, error)
	ArchiveSamples(ctx context.Context, view archive.View, q rawdata.Query) (rawdata.Result, error)
	ArchiveLatest(
		ctx context.Context, view archive.View, name metric.Metric, matchers metric.Matchers,
	) (metric.Sample, bool, error)
	// ArchiveSeries returns nothing for rankings, which count active series.
	ArchiveSeries(ctx context.Context, view archive.View, l metric.Listing) ([]string, error)
}
