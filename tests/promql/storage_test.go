package promql

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const shards = 2

// store is this system's storage as Prometheus' tests want one. Some of what is written is flushed to files, by chance.
type store struct {
	inbound.Queries // nil: promql calls no other method
	storage.Queryable
	data   outbound.Storage
	close  func() error
	shards shard.Map
	index  uint64
	random *rand.Rand
	calm   bool // all stays in memory
}

// newStore returns an empty store for some lines of Prometheus' tests, which want some 280. Only in .ci/long do they
// have files.
func newStore(tb testing.TB) storage.Storage {
	tb.Helper()
	if !tier.IsLong() {
		return open(tb, memory.New(memory.Options{}), func() error { return nil })
	}
	return openStore(tb)
}

func openStore(tb testing.TB) *store {
	tb.Helper()
	return openCaching(tb, 0)
}

// openCaching returns a store with files and a cache of so many bytes: 0 is the default, and -1 none.
func openCaching(tb testing.TB, cacheBytes int64) *store {
	tb.Helper()
	files, err := duckdb.New(duckdb.Options{
		Directory: tb.TempDir(), Cluster: "c", CacheBytesMax: cacheBytes,
	})
	if err != nil {
		tb.Fatal(err)
	}
	return open(tb, files, files.Close)
}

func open(tb testing.TB, data outbound.Storage, closeIt func() error) *store {
	tb.Helper()
	s := &store{data: data, close: closeIt, random: rand.New(rand.NewPCG(testseed.Get(tb), 0))}
	var err error
	if s.shards, err = shard.NewMap(shards, shards); err != nil {
		tb.Fatal(err)
	}
	for _, id := range s.shards.All() {
		if _, err := data.Open(context.Background(), id); err != nil {
			tb.Fatal(err)
		}
	}
	// With batches of 32 samples Prometheus' tests are streamed, too.
	s.Queryable = adapter.New(s, adapter.Options{MemoryBytesMax: 8 << 10}).Queryable()
	return s
}

// Samples implements inbound.Queries.
func (s *store) Samples(ctx context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
	response, err := s.data.ReadSamples(ctx, s.shards.All(), req.Query)
	return response, func() {}, err
}

// Scan implements inbound.Queries with the real cursor.
func (s *store) Scan(req inbound.ScanRequest) inbound.Cursor {
	return query.New(s.shards, s, query.NewResultMemory(1<<30, nil)).Scan(req)
}

// Read implements outbound.Reader for a cursor over known series, which needs no plan and no listing.
func (s *store) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	samples, ok := op.(reads.Samples)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return s.data.ReadSamples(ctx, target.Shards, samples.Query)
}

// Aggregate implements inbound.Queries.
func (s *store) Aggregate(ctx context.Context, req inbound.AggregateRequest) (aggregate.Result, error) {
	return aggregatetest.Compute(req.Request, func(q aggregate.Query) (aggregate.Table, error) {
		return s.data.Partials(ctx, s.shards.All(), q)
	})
}

// ListSeries implements inbound.Queries. Like the archive, it omits the series that the caller does not need.
func (s *store) ListSeries(ctx context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	l := req.Listing
	from, to := l.Times()
	l, err := metric.NewListing(metric.ListingSpec{
		Kind: l.Kind(), Metric: l.Metric(), Names: l.Names(), Matchers: l.Matchers(), Key: l.Key(), Limit: l.Limit(),
		Since: from, Before: min(to+1, metric.TimestampMax),
	})
	if err != nil {
		return inbound.Listed{}, err
	}
	items, err := s.data.ListSeries(ctx, s.shards.All(), l)
	return inbound.Listed{Items: items}, err
}

func (s *store) ChunkQuerier(int64, int64) (storage.ChunkQuerier, error) {
	return nil, errors.New("there are no chunks")
}

func (s *store) Appender(context.Context) storage.Appender { panic("the tests use AppenderV2") }

func (s *store) StartTime() (int64, error) { return 0, nil }

func (s *store) Close() error { return s.close() }

func (s *store) AppenderV2(context.Context) storage.AppenderV2 {
	return &appender{store: s, batches: map[shard.ID]*batch{}}
}

// appender collects samples for each shard until Commit.
type appender struct {
	store   *store
	batches map[shard.ID]*batch
}

type batch struct {
	outbound.Columns
	keys   map[string]uint32
	begins []int // where samples begin: one may take several values
}

// Append implements storage.AppenderV2.
func (a *appender) Append(
	_ storage.SeriesRef, ls labels.Labels, start, at int64, v float64, h *histogram.Histogram,
	fh *histogram.FloatHistogram, _ storage.AppendV2Options,
) (storage.SeriesRef, error) {
	series, err := seriesOf(ls)
	if err != nil {
		return 0, err
	}
	values := payload.AppendValue(nil, v, start)
	if h != nil || fh != nil {
		var message writev2.Histogram
		if h != nil {
			message = writev2.FromIntHistogram(start, 0, h)
		} else {
			message = writev2.FromFloatHistogram(start, 0, fh)
		}
		if values, err = payload.AppendHistogram(nil, &message); err != nil {
			return 0, err
		}
	}
	a.batch(series).add(series, at*1000, values)
	return 1, nil
}

func (a *appender) batch(series metric.Series) *batch {
	id := a.store.shards.Of(series)
	if a.batches[id] == nil {
		a.batches[id] = &batch{keys: map[string]uint32{}}
	}
	return a.batches[id]
}

func (b *batch) add(series metric.Series, at int64, values []float64) {
	number, known := b.keys[series.Key()]
	if !known {
		number = uint32(len(b.Keys))
		b.keys[series.Key()], b.Keys = number, append(b.Keys, series.Key())
	}
	b.begins = append(b.begins, len(b.Series))
	for i, v := range values {
		b.Series, b.Timestamps, b.Values = append(b.Series, number), append(b.Timestamps, at+int64(i)),
			append(b.Values, v)
	}
}

// Commit implements storage.AppenderV2.
func (a *appender) Commit() error { return a.commit(context.Background()) }

// commit appends the samples in parts, and flushes some of these.
func (a *appender) commit(ctx context.Context) error {
	for id, b := range a.batches {
		for len(b.begins) > 0 {
			n := 1 + a.store.random.IntN(len(b.begins))
			if a.store.calm {
				n = len(b.begins)
			}
			first, end := b.begins[0], len(b.Series)
			if n < len(b.begins) {
				end = b.begins[n]
			}
			b.begins = b.begins[n:]
			part := outbound.Columns{
				Keys: b.Keys, Series: b.Series[first:end], Timestamps: b.Timestamps[first:end],
				Values: b.Values[first:end], Rule: write.Overwrite,
			}
			if err := a.store.data.Append(ctx, id, part); err != nil {
				return err
			}
			if !a.store.calm && a.store.random.IntN(2) == 0 {
				if err := a.store.flush(ctx, id); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (s *store) flush(ctx context.Context, id shard.ID) error {
	s.index++
	s.data.Cut(id, outbound.AppliedState{Index: s.index, Term: 1})
	_, err := s.data.Flush(ctx, id)
	return err
}

// Rollback implements storage.AppenderV2.
func (a *appender) Rollback() error { return nil }

// seriesOf returns the series with these labels. Labels with empty values are ignored.
func seriesOf(ls labels.Labels) (metric.Series, error) {
	var tags []metric.Tag
	ls.Range(func(l labels.Label) {
		if l.Name != model.MetricNameLabel && l.Value != "" {
			tags = append(tags, metric.Tag{Key: l.Name, Value: l.Value})
		}
	})
	name, err := metric.New(ls.Get(model.MetricNameLabel))
	if err != nil {
		return metric.Series{}, err
	}
	set, err := metric.NewTags(tags)
	if err != nil {
		return metric.Series{}, err
	}
	return metric.NewSeries(name, set)
}
