package promtsdb

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/util/compression"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const hour = int64(3_600_000)

// serve returns the database of a running server: two blocks, the head in the WAL, and deletions in both.
func serve(t *testing.T, change func(*tsdb.Options)) *tsdb.DB {
	t.Helper()
	o := tsdb.DefaultOptions()
	o.WALSegmentSize = 128 << 10 // so that there are several, and checkpoints
	o.OutOfOrderTimeWindow = 3 * hour
	change(o)
	db, err := tsdb.Open(t.TempDir(), nil, nil, o, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	db.DisableCompactions()
	for at := int64(0); at < 8*hour; at += 60_000 {
		write(t, db, at)
		if at%(2*hour) == 2*hour-60_000 {
			if err := db.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	late := db.Appender(t.Context())
	if _, err := late.Append(0, labels.FromStrings("__name__", "late"), 6*hour+1, 7); err != nil {
		t.Fatal(err)
	}
	if err := late.Commit(); err != nil {
		t.Fatal(err)
	}
	for _, span := range [][2]int64{{hour, hour + 5*60_000}, {7 * hour, 7*hour + 5*60_000}} {
		if err := db.Delete(t.Context(), span[0], span[1],
			labels.MustNewMatcher(labels.MatchEqual, "i", "3")); err != nil {
			t.Fatal(err)
		}
	}
	return db
}

// write appends a sample of each kind.
func write(t *testing.T, db *tsdb.DB, at int64) {
	t.Helper()
	a := db.Appender(t.Context())
	add := func(name string, v float64, h *histogram.Histogram, fh *histogram.FloatHistogram, more ...string) {
		ls := labels.FromStrings(append([]string{"__name__", name}, more...)...)
		var err error
		if h == nil && fh == nil {
			_, err = a.Append(0, ls, at, v)
		} else {
			_, err = a.AppendHistogram(0, ls, at, h, fh)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 30 {
		add("requests_total", float64(at/1000*int64(i)), nil, nil, "i", strconv.Itoa(i), "path",
			"/"+strings.Repeat("x", 30))
	}
	if at%hour == 0 {
		add("ends", math.Float64frombits(value.StaleNaN), nil, nil)
	} else {
		add("ends", math.NaN(), nil, nil)
	}
	count := uint64(at/60_000 + 1)
	spans := []histogram.Span{{Offset: 1, Length: 2}}
	add("sizes", 0, &histogram.Histogram{
		Schema: 1, Count: 3 * count, Sum: 5, PositiveSpans: spans, PositiveBuckets: []int64{int64(count), int64(count)},
	}, nil)
	add("weights", 0, nil, &histogram.FloatHistogram{
		Schema: 1, Count: 3 * float64(count), Sum: 5, PositiveSpans: spans,
		PositiveBuckets: []float64{float64(count), 2 * float64(count)},
	})
	add("classic", 0, &histogram.Histogram{
		Schema: histogram.CustomBucketsSchema, Count: 3 * count, Sum: 5, PositiveSpans: []histogram.Span{{Length: 2}},
		PositiveBuckets: []int64{int64(count), int64(count)}, CustomValues: []float64{1, 2},
	}, nil)
	if err := a.Commit(); err != nil {
		t.Fatal(err)
	}
}

// queried returns what the server's own querier finds, one line per sample.
func queried(t *testing.T, db *tsdb.DB) []string {
	t.Helper()
	q, err := db.Querier(math.MinInt64, math.MaxInt64)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = q.Close() }()
	found := q.Select(t.Context(), false, nil, labels.MustNewMatcher(labels.MatchRegexp, "__name__", ".+"))
	var lines []string
	for found.Next() {
		of := found.At()
		for it := of.Iterator(nil); ; {
			kind := it.Next()
			if kind == chunkenc.ValNone {
				break
			}
			if kind == chunkenc.ValFloat {
				at, v := it.At()
				lines = append(lines, fmt.Sprint(of.Labels(), at, math.Float64bits(v)))
			} else {
				at, h := it.AtFloatHistogram(nil)
				lines = append(lines, fmt.Sprint(of.Labels(), at, h))
			}
		}
	}
	if err := found.Err(); err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	return lines
}

// imported returns what Open finds, each sample once.
func imported(t *testing.T, path string) []string {
	t.Helper()
	parts, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, p := range parts {
		read := int64(0)
		err := p.Each(t.Context(), func(s Series) error {
			for _, one := range s.Samples {
				lines = append(lines, fmt.Sprint(s.Labels, one.Timestamp, math.Float64bits(one.Value)))
			}
			for _, one := range s.Histograms {
				h := one.ToFloatHistogram()
				if !one.IsFloatHistogram() {
					h = one.ToIntHistogram().ToFloat(nil)
				}
				lines = append(lines, fmt.Sprint(s.Labels, one.Timestamp, h))
			}
			return nil
		}, func(bytes int64) { read += bytes })
		if err != nil || read == 0 || read > 4*p.Size() {
			t.Errorf("%s: %v after %d of %d bytes", p.Name(), err, read, p.Size())
		}
	}
	if err := Close(parts); err != nil {
		t.Fatal(err)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// TestRunningServer reads all data of a running server and checks that no file changes.
func TestRunningServer(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*tsdb.Options){
		"plain":  func(*tsdb.Options) {},
		"zstd":   func(o *tsdb.Options) { o.WALCompression = compression.Zstd },
		"snappy": func(o *tsdb.Options) { o.WALCompression = compression.Snappy },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := serve(t, change)
			if len(db.Blocks()) < 2 {
				t.Fatalf("%d blocks", len(db.Blocks()))
			}
			before := listed(t, db.Dir())
			got, want := imported(t, db.Dir()), queried(t, db)
			if !slices.Equal(got, want) {
				t.Errorf("got %d samples, want %d; the first that differ: %s", len(got), len(want), firstOf(got, want))
			}
			if after := listed(t, db.Dir()); !slices.Equal(after, before) {
				t.Errorf("files before\n%s\nafter\n%s", strings.Join(before, "\n"), strings.Join(after, "\n"))
			}
		})
	}
}

func firstOf(a, b []string) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return a[i] + " and " + b[i]
		}
	}
	return "none"
}

// listed returns the files of a directory with their sizes and times.
func listed(t *testing.T, path string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		files = append(files, fmt.Sprint(name, info.Size(), info.ModTime()))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestDamagedParts damages each file of a directory in turn: the other parts stay readable, and nothing crashes.
func TestDamagedParts(t *testing.T) { //nolint:tparallel // its parts damage the same files
	t.Parallel()
	db := serve(t, func(*tsdb.Options) {})
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	parts, err := Open(db.Dir())
	if err != nil {
		t.Fatal(err)
	}
	if err := Close(parts); err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, pattern := range []string{"*/index", "*/chunks/000001", "*/tombstones", "*/meta.json", "wal/00*"} {
		found, err := filepath.Glob(filepath.Join(db.Dir(), pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		files = append(files, found[0])
	}
	for _, file := range files {
		whole, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string][]byte{"cut": whole[:len(whole)/2], "empty": {}, "changed": flipped(whole)} {
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			t.Run(filepath.Base(file)+" "+name, func(t *testing.T) { checkDamage(t, db.Dir(), file, len(parts)) })
		}
		if err := os.WriteFile(file, whole, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"index", "chunks", metaFile} {
		path := filepath.Join(filepath.Dir(files[0]), name)
		if err := os.Rename(path, path+".away"); err != nil {
			t.Fatal(err)
		}
		t.Run(name+" gone", func(t *testing.T) { checkDamage(t, db.Dir(), path, len(parts)) })
		if err := os.Rename(path+".away", path); err != nil {
			t.Fatal(err)
		}
	}
}

// flipped returns the data with every hundredth byte corrupted.
func flipped(text []byte) []byte {
	text = slices.Clone(text)
	for i := 0; i < len(text); i += 100 {
		text[i] ^= 0xff
	}
	return text
}

func checkDamage(t *testing.T, path, file string, count int) {
	t.Helper()
	parts, err := Open(path)
	if err != nil || len(parts) != count {
		t.Fatalf("%s is damaged, and %d of %d parts are found: %v", file, len(parts), count, err)
	}
	mustFail := strings.HasSuffix(t.Name(), "changed") || strings.HasSuffix(t.Name(), "gone") ||
		filepath.Base(file) == metaFile
	for _, p := range parts {
		err := p.Each(t.Context(), func(Series) error { return nil }, func(int64) {})
		// which has its series
		isIn := strings.Contains(file, p.Name()) || p.Name() == wblDir && strings.Contains(file, walDir)
		if err != nil && (!isIn || fault.From(err).Code() != Damaged) {
			t.Errorf("%s is damaged, and reading %s fails with %v", file, p.Name(), err)
		}
		if err == nil && isIn && mustFail {
			t.Errorf("%s is damaged, and reading %s does not fail", file, p.Name())
		}
	}
	if err := Close(parts); err != nil {
		t.Error(err)
	}
}

// TestWALCoversDamagedBlock removes the index of the newest block.
func TestWALCoversDamagedBlock(t *testing.T) {
	t.Parallel()
	db := serve(t, func(*tsdb.Options) {})
	blocks := slices.Clone(db.Blocks())
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	newest := slices.MaxFunc(blocks, func(a, b *tsdb.Block) int { return cmp.Compare(a.MaxTime(), b.MaxTime()) })
	if err := os.Remove(filepath.Join(newest.Dir(), "index")); err != nil {
		t.Fatal(err)
	}
	parts, err := Open(db.Dir())
	if err != nil {
		t.Fatal(err)
	}
	if got := parts[len(parts)-1]; got.Name() != walDir || got.Begin() > newest.MinTime() {
		t.Errorf("%s begins at %d, after the damaged block did at %d", got.Name(), got.Begin(), newest.MinTime())
	}
	if err := Close(parts); err != nil {
		t.Error(err)
	}
}

func TestLinkedBlock(t *testing.T) {
	t.Parallel()
	db := serve(t, func(*tsdb.Options) {})
	linked, path := db.Blocks()[0].Dir(), t.TempDir()
	if err := errors.Join(db.Close(), os.Symlink(linked, filepath.Join(path, filepath.Base(linked)))); err != nil {
		t.Fatal(err)
	}
	parts, err := Open(path)
	if err = errors.Join(err, Close(parts)); err != nil || len(parts) != 1 {
		t.Errorf("got %d parts, %v, want the block", len(parts), err)
	}
}

func TestNoDataDirectory(t *testing.T) {
	t.Parallel()
	if _, err := Open(t.TempDir()); err == nil ||
		!strings.Contains(err.Error(), "expected the data directory of Prometheus") {
		t.Errorf("an empty directory: %v", err)
	}
	if _, err := Open(filepath.Join(t.TempDir(), "gone")); err == nil {
		t.Error("a missing directory has no error")
	}
}
