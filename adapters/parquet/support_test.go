package parquet

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const someDay = archive.Day(20_000)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// fakeStore is an object store in memory that records its use.
type fakeStore struct {
	outbound.ObjectStore
	// opening, if set, is called before an object is read, and may fail.
	opening func(ctx context.Context, name string) error

	mu      sync.Mutex
	objects map[string][]byte
	created []string
	opened  []string
	fetched int
}

type oneStore struct{ *fakeStore }

func (s oneStore) Open(string) (outbound.ObjectStore, error) { return s.fakeStore, nil }

func (s *fakeStore) Create(_ context.Context, name string, write func(io.Writer) error) error {
	var content bytes.Buffer
	if err := write(&content); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects[name] != nil {
		return fault.New(fault.Conflict, "object_exists", name+" exists")
	}
	s.objects[name], s.created = content.Bytes(), append(s.created, name)
	return nil
}

func (s *fakeStore) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if s.opening != nil {
		if err := s.opening(ctx, name); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects[name] == nil {
		return nil, fault.New(fault.NotFound, "object_missing", "no such object")
	}
	s.opened, s.fetched = append(s.opened, name), s.fetched+len(s.objects[name])
	return io.NopCloser(bytes.NewReader(s.objects[name])), nil
}

// reads returns how often objects were read whose names contain text.
func (s *fakeStore) reads(text string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range s.opened {
		if strings.Contains(name, text) {
			n++
		}
	}
	return n
}

// fixture is an archive with the view of all that was written to it.
type fixture struct {
	*Archive
	store   *fakeStore
	options Options
	view    archive.View
}

func newFixture(tb testing.TB, o Options) *fixture {
	tb.Helper()
	f := &fixture{store: &fakeStore{objects: map[string][]byte{}}}
	o.Stores, o.Directory = oneStore{f.store}, cmp.Or(o.Directory, tb.TempDir())
	f.options, f.Archive = o, New(o)
	tb.Cleanup(func() { f.Close() })
	return f
}

// restart replaces the archive by one that has only the cache's files.
func (f *fixture) restart() {
	f.Close()
	f.Archive = New(f.options)
}

// sourceFunc is an outbound.SeriesSource.
type sourceFunc func() (rawdata.Series, bool)

func (next sourceFunc) Next(context.Context) (rawdata.Series, error) {
	if series, ok := next(); ok {
		return series, nil
	}
	return rawdata.Series{}, io.EOF
}

func sourceOf(all ...rawdata.Series) sourceFunc {
	return func() (first rawdata.Series, ok bool) {
		if ok = len(all) > 0; ok {
			first, all = all[0], all[1:]
		}
		return first, ok
	}
}

func (f *fixture) write(tb testing.TB, day archive.Day, source outbound.SeriesSource) {
	tb.Helper()
	v, some, err := f.WriteDay(tb.Context(), "", day, "first", source)
	check(tb, err)
	if some {
		f.view.Versions = append(f.view.Versions, v)
	}
}

// regular returns n samples that fill a day, with the values 0, 1, 2 and so on.
func regular(key string, day archive.Day, n int) rawdata.Series {
	values := make([]float64, n)
	for i := range values {
		values[i] = float64(i)
	}
	column := rawdata.NewRegularColumn(int64(day.Start()), 24*hourMicros/int64(n), values)
	return rawdata.Series{Series: must(metric.ParseSeriesKey(key)), Columns: []rawdata.Column{column}}
}

func named(name string) metric.Metric { return must(metric.New(name)) }

func between(from, to int64) calendar.TimeRange {
	return must(calendar.NewTimeRange(new(metric.Timestamp(from)), new(metric.Timestamp(to))))
}

// sample is comparable bit for bit.
type sample struct {
	at   int64
	bits uint64
}

func flatten(s rawdata.Series) (all []sample) {
	for _, c := range s.Columns {
		for i, v := range c.Values() {
			all = append(all, sample{c.At(i), math.Float64bits(v)})
		}
	}
	return all
}

func sortByKey(all []rawdata.Series) {
	slices.SortFunc(all, func(a, b rawdata.Series) int {
		return cmp.Or(cmp.Compare(a.Series.Name().String(), b.Series.Name().String()),
			cmp.Compare(a.Series.Key(), b.Series.Key()))
	})
}

// all reads the samples of the metric m.
func (f *fixture) all(ctx context.Context) (rawdata.Result, error) {
	return f.ArchiveSamples(ctx, f.view, must(rawdata.NewQuery(rawdata.Selector{Metric: named("m")})))
}

func (f *fixture) wantSamples(tb testing.TB, want int) {
	tb.Helper()
	if got, err := f.all(tb.Context()); err != nil || got.Len() != want {
		tb.Errorf("got %d samples and %v, want %d", got.Len(), err, want)
	}
}
