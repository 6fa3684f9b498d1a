package parquet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

func TestBadObjectIsNamed(t *testing.T) {
	t.Parallel()
	written := threeParts(t, Options{})
	// The query needs every object.
	q := must(aggregate.NewQuery(aggregate.QuerySpec{Metric: named("m"), Window: must(calendar.ParseWindow("90m"))}))
	files := []string{"manifest.json", "series-00002.parquet", "hours-00001.parquet", "samples-00000.parquet"}
	for code, spoil := range map[string]func(s *fakeStore, name string){
		"archive_object_missing": func(s *fakeStore, name string) { delete(s.objects, name) },
		"archive_object_damaged": func(s *fakeStore, name string) { s.objects[name] = append(s.objects[name], 0) },
		"object_store": func(s *fakeStore, name string) {
			s.opening = func(_ context.Context, opened string) error {
				return map[string]error{name: io.ErrUnexpectedEOF}[opened]
			}
		},
	} {
		for _, file := range files {
			f, name := newFixture(t, Options{}), objectName(someDay, "first", file)
			maps.Copy(f.store.objects, written.store.objects)
			spoil(f.store, name)
			_, err := f.ArchivePartials(t.Context(), written.view, q)
			for _, err := range []error{err, f.Verify(t.Context(), "", written.view.Versions[0])} {
				e := fault.From(err)
				if e == nil || e.Kind() != fault.Unavailable || e.Code() != code ||
					!strings.Contains(e.Message(), name) {
					t.Errorf("got %v, want %s of %s", err, code, name)
				}
			}
		}
	}
}

func TestVerifyIgnoresTheCache(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.wantSamples(t, 288)
	check(t, f.Verify(t.Context(), "", f.view.Versions[0]))
	delete(f.store.objects, objectName(someDay, "first", "samples-00001.parquet"))
	if f.Verify(t.Context(), "", f.view.Versions[0]) == nil {
		t.Error("a missing object passed")
	}
}

func TestNewerFormatIsRejected(t *testing.T) {
	t.Parallel()
	_, err := parseManifest(archive.Version{}, []byte(`{"format": 2, "parts": "changed"}`))
	if e := fault.From(err); e == nil || e.Code() != "archive_format" {
		t.Errorf("got %v", err)
	}
}

func (f *fixture) cachedFiles() (paths []string) {
	for _, entry := range must(os.ReadDir(f.options.Directory)) {
		paths = append(paths, filepath.Join(f.options.Directory, entry.Name()))
	}
	return paths
}

func TestConcurrentQueriesFetchOnce(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{Directory: filepath.Join(t.TempDir(), "it's [odd]*", "value=1")})
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() { f.wantSamples(t, 288) })
	}
	wg.Wait()
	f.restart()
	f.wantSamples(t, 288)
	if got := f.store.reads(""); got != 7 {
		t.Errorf("fetched %v, want each of 7 objects once", f.store.opened)
	}
}

func TestQueriesLargerThanTheCache(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{CacheBytesMax: 1})
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() { f.wantSamples(t, 288) })
	}
	wg.Wait()
	if files := f.cachedFiles(); len(files) > 1 {
		t.Errorf("the cache has %v, want at most the last file", files)
	}
}

func TestDamagedCacheHeals(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.wantSamples(t, 288)
	spoil := func(change func(content []byte) []byte) {
		t.Helper()
		for _, path := range f.cachedFiles() {
			modified := must(os.Stat(path)).ModTime()
			check(t, os.WriteFile(path, change(must(os.ReadFile(path))), 0o600))
			check(t, os.Chtimes(path, modified, modified))
		}
		f.memo = newMemo(1 << 20)
	}
	reverse := func(content []byte) []byte {
		slices.Reverse(content)
		return content
	}
	spoil(reverse) // only reading shows it
	f.wantSamples(t, 288)
	spoil(func(content []byte) []byte { return content[:10] })
	f.wantSamples(t, 288)
	spoil(reverse)
	f.restart()
	f.wantSamples(t, 288)
	check(t, os.RemoveAll(f.options.Directory))
	f.memo = newMemo(0)
	f.wantSamples(t, 288)
	if got := f.store.reads("samples-"); got != 15 {
		t.Errorf("fetched samples %d times, want 15", got)
	}
}

// A page of random values is stored as it is, so only its checksum can show the damage.
func TestFlippedBitInTheCacheHeals(t *testing.T) {
	t.Parallel()
	f, series, random := newFixture(t, Options{}), regular("m", someDay, 4000), rand.New(rand.NewPCG(1, 2))
	for i := range series.Columns[0].Values() {
		series.Columns[0].Values()[i] = random.Float64()
	}
	f.write(t, someDay, sourceOf(series))
	f.wantSamples(t, 4000)
	checksum := must(f.Manifest(t.Context(), "", f.view.Versions[0])).Objects[0].Checksum
	path := f.cache.mu.files[checksum].path
	modified, content := must(os.Stat(path)).ModTime(), must(os.ReadFile(path))
	content[len(content)/2] ^= 1
	check(t, errors.Join(os.WriteFile(path, content, 0o600), os.Chtimes(path, modified, modified)))
	f.memo = newMemo(0)
	f.cache.discard(object{Checksum: batchName(object{Checksum: checksum}, rows{0, 4000})})
	if got := must(f.all(t.Context()))[0][0]; !slices.Equal(flatten(got), flatten(series)) {
		t.Error("the samples differ")
	}
	if got := f.store.reads("samples-"); got != 2 {
		t.Errorf("fetched the samples %d times, want 2", got)
	}
}

func TestFullDisk(t *testing.T) {
	t.Parallel()
	c, room := newCache(t.TempDir(), 1<<30), 2
	use := func(name string, read func(string) error) error {
		return c.use(t.Context(), objectOf(name, []byte(name)), func(_ context.Context, _ object, w io.Writer) error {
			if len(must(os.ReadDir(c.directory))) > room {
				return syscall.ENOSPC
			}
			_, err := io.WriteString(w, name)
			return err
		}, read)
	}
	exists := func(path string) error {
		_, err := os.Stat(path)
		return err
	}
	check(t, use("in use", func(path string) error {
		return errors.Join(use("evicted", exists), use("fits then", exists), exists(path))
	}))
	room = 0
	e := fault.From(use("too large", exists))
	if e == nil || e.Kind() != fault.DiskFull || !strings.Contains(e.Message(), "too large") || c.bytes.Load() != 0 {
		t.Errorf("got %v with %d bytes cached, want DiskFull and none", e, c.bytes.Load())
	}
}

func TestCanceledFetchFailsNoOtherQuery(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	ctx, cancel := context.WithCancel(workload.With(t.Context(), workload.Rules))
	stalled := make(chan struct{})
	stall := sync.OnceFunc(func() { close(stalled) })
	f.store.opening = func(fetching context.Context, name string) error {
		if workload.Of(fetching) != workload.Rules || !strings.Contains(name, "samples-00001") {
			return nil
		}
		stall()
		<-fetching.Done()
		return ctx.Err()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		<-stalled
		wg.Go(cancel)
		f.wantSamples(t, 288)
	})
	// If only its prefetch was waiting, the canceled query can finish with what the other one has decoded.
	got, err := f.all(ctx)
	if isComplete := err == nil && got.Len() == 288; !isComplete && !errors.Is(err, context.Canceled) {
		t.Errorf("got %d samples and %v, want all or a canceled query", got.Len(), err)
	}
	wg.Wait()
}

func TestDuckDBStartsWhenNeededAndAfterFatalErrors(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.restart()
	check(t, f.Verify(t.Context(), "", f.view.Versions[0]))
	f.wantSamples(t, 288)
	f.groups(t.Context(), aggregate.QuerySpec{Metric: named("m"), Window: must(calendar.ParseWindow("90m"))})
	f.derive(t, "first")
	if f.scanner.mu.instance != nil {
		t.Error("DuckDB runs, although walks and monthly files need no statement")
	}
	count := func() (aggregate.Table, error) {
		return f.ArchivePartials(t.Context(), f.view, must(aggregate.NewQuery(aggregate.QuerySpec{Metric: named("m")})))
	}
	message := "FATAL Error: injected"
	f.scanner.options.Fault = func(statement string) string {
		return map[string]string{dailyRollups.statement: message}[statement]
	}
	if _, err := count(); err == nil || fault.From(err).Code() != "archive_scan" {
		t.Errorf("got %v, want a failed scan", err)
	}
	message = ""
	if got := must(count()).Groups[0].Cells[0].Partial.Count(); got != 288 {
		t.Errorf("counted %d samples, want 288", got)
	}
	outside := filepath.Join(t.TempDir(), "outside")
	check(t, os.WriteFile(outside, f.store.objects[objectName(someDay, "first", "series-00000.parquet")], 0o600))
	err := f.scanner.run(t.Context(), "SELECT key"+fromFile, []any{outside}, nil)
	if !strings.Contains(fmt.Sprint(err), "Permission") {
		t.Errorf("a file outside the cache: got %v", err)
	}
	f.Close()
	f.memo = newMemo(0)
	if _, err := count(); !errors.Is(err, errStopped) {
		t.Errorf("after Close: got %v", err)
	}
}

// unconfigured are the stores of a node without credentials.
type unconfigured struct{}

func (unconfigured) Open(string) (outbound.ObjectStore, error) {
	return nil, fault.New(fault.Invalid, "object_store_url", "s3:// needs AWS_ENDPOINT_URL")
}

func TestMissingSettingIsNoFaultOfTheClient(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.stores = unconfigured{}
	_, err := f.all(t.Context())
	if fault.KindOf(err) != fault.Unavailable || !strings.Contains(fault.From(err).Message(), "AWS_ENDPOINT_URL") {
		t.Errorf("got %v, want Unavailable with the setting", err)
	}
}

func TestTagKeysNeedOnlyManifests(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	f.write(t, someDay+1, sourceOf(regular(`m{old="1"}`, someDay+1, 1), regular(`other{x="1"}`, someDay+1, 1)))
	l := must(metric.NewListing(metric.ListingSpec{Kind: metric.ListTagKeys, Metric: named("m")}))
	got := must(f.ArchiveSeries(t.Context(), f.view, l))
	if !slices.Equal(got, []string{"n", "old"}) || f.store.reads(".parquet") > 0 {
		t.Errorf("got %q from %q", got, f.store.opened)
	}
	f.view.Hidden.Tombstones = []archive.Tombstone{{Metric: named("m"), Matchers: withN("0")}, {
		Metric: named("m"), Range: between(int64((someDay + 1).Start()), int64((someDay + 2).Start())),
	}}
	if got := must(f.ArchiveSeries(t.Context(), f.view, l)); !slices.Equal(got, []string{"n"}) {
		t.Errorf("got %q after deletions", got)
	}
}
