package duckdb_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	rules "github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	sealedDays = 5
	daySamples = 10_000
	// daySealBytes makes one sealed file of each day.
	daySealBytes = daySamples * 12
)

// sealedShard is shard 0 with a sealed file for each of sealedDays, and one more day in the head.
type sealedShard struct {
	*testing.T
	*duckdb.Store
	node  *node
	index uint64
}

func newSealedShard(t *testing.T, o duckdb.Options) *sealedShard {
	t.Helper()
	o.SealBytes, o.CacheBytesMax = daySealBytes, -1
	s := &sealedShard{T: t, node: newNode(t, o)}
	s.start()
	for day := range int64(sealedDays + 1) {
		appendNoise(t, s.Store, "cpu", day, daySamples)
		s.flush()
	}
	return s
}

func (s *sealedShard) start() {
	s.Store = start(s.T, s.node)
	open(s.T, s.Store, 0)
	open(s.T, s.Store, 1)
}

func (s *sealedShard) restart() {
	stop(s.T, s.node)
	s.start()
}

func (s *sealedShard) flush() {
	s.Helper()
	s.index++
	cutAndFlush(s.T, s.Store, s.index)
}

func (s *sealedShard) compact() {
	s.Helper()
	s.ForgetPins()
	compactFully(s.T, s.Store, false)
}

func (s *sealedShard) files() []string {
	s.Helper()
	paths, err := filepath.Glob(shardFile(s.node, 0, "*.sealed"))
	must(s.T, err)
	return paths
}

// check compares the number of samples on each day from the first on, and that of the files on the disk.
func (s *sealedShard) check(files int, days ...uint64) {
	s.Helper()
	for day, want := range days {
		if got, err := readDay(s.T, s.Store, int64(day)); got != want || err != nil {
			s.Fatalf("day %d has %d samples, %v, want %d", day, got, err, want)
		}
	}
	if got := len(s.files()); got != files || s.Upkeep().SealedFiles != files {
		s.Fatalf("%d sealed files on the disk, %+v, want %d", got, s.Upkeep(), files)
	}
}

func (s *sealedShard) deleteDays(first, end int64, keys ...string) {
	s.Helper()
	_, err := s.Delete(s.Context(), 0, outbound.Deletion{
		Metric: everything(s.T).Metric(), Keys: keys,
		Range: between(s.T, first*shardfile.DayMicros, end*shardfile.DayMicros),
	})
	must(s.T, err)
}

func (s *sealedShard) digest() outbound.ContentDigest {
	s.Helper()
	pinned, err := s.PinContent(0)
	must(s.T, err)
	digest, err := pinned(s.Context())
	must(s.T, err)
	return digest
}

// fileOfDay returns the sealed file without which a day cannot be read.
func (s *sealedShard) fileOfDay(day int64) string {
	s.Helper()
	for _, path := range s.files() {
		must(s.T, os.Rename(path, path+".away"))
		s.restart()
		_, err := readDay(s.T, s.Store, day)
		must(s.T, os.Rename(path+".away", path))
		s.restart()
		if err != nil {
			return path
		}
	}
	s.Fatalf("no file has day %d", day)
	return ""
}

func flipMiddleOf(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	for at := 3 * 4096; at < len(content); at += 1 << 16 { // in every block
		content[at+100] ^= 1
	}
	must(t, os.WriteFile(path, content, 0o600))
}

const whole = daySamples

func TestSettledDaysAreSealed(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	before := s.digest()
	if s.Upkeep().SealBacklogBytes == 0 {
		t.Errorf("%+v, want a backlog", s.Upkeep())
	}
	compactFully(t, s.Store, true)
	s.check(sealedDays, whole, whole, whole, whole, whole, whole)
	if rows := numberOf(t, s.Store, "SELECT sum(count)::BIGINT FROM file.packs"); rows != daySamples {
		t.Errorf("the head has %d samples, want those of one day", rows)
	}
	s.restart()
	s.check(sealedDays, whole, whole, whole, whole, whole, whole)
	if after := s.digest(); !slices.Equal(after.Days, before.Days) || len(after.Days) != sealedDays+1 {
		t.Errorf("the digest is %v, and was %v", after.Days, before.Days)
	}
}

func TestDeletedSamplesLeaveSealedFiles(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	before := s.files()
	s.deleteDays(1, 3, columns(10, 1, 0).Keys[0])
	s.flush()
	const rest = whole - whole/10
	s.check(sealedDays, whole, rest, rest, whole)
	if !slices.Equal(s.files(), before) || s.Upkeep().EraseBacklogBytes == 0 {
		t.Fatalf("the flush has changed sealed files, or left no backlog: %+v", s.Upkeep())
	}
	s.restart()
	s.compact()
	s.check(sealedDays, whole, rest, rest, whole)
	kept := slices.DeleteFunc(s.files(), func(path string) bool { return !slices.Contains(before, path) })
	if len(kept) != sealedDays-2 || s.Upkeep().EraseBacklogBytes != 0 {
		t.Errorf("%d files were kept, want all but two: %+v", len(kept), s.Upkeep())
	}
}

func TestDeletionOfAnotherMetricRewritesNothing(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	before := s.files()
	appendNoise(t, s.Store, "typo", 2, 10)
	s.flush()
	typo, err := metric.New("typo")
	must(t, err)
	_, err = s.Delete(t.Context(), 0, outbound.Deletion{Metric: typo, Range: between(t, 0, 9*shardfile.DayMicros)})
	must(t, err)
	s.flush()
	s.compact()
	if got := s.files(); slices.ContainsFunc(before, func(path string) bool { return !slices.Contains(got, path) }) {
		t.Errorf("the files are %q, and were %q", got, before)
	}
}

func TestCorrectionOfASealedDay(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	_, sum, err := totals(t, s.Store, 0)
	must(t, err)
	corrected := columns(10, 1, 0)
	corrected.Rule, corrected.Values[0] = rules.Overwrite, 1e6
	must(t, s.Append(t.Context(), 0, corrected))
	want := s.digest()
	for _, step := range []func(){s.flush, s.restart, func() { compactFully(t, s.Store, true) }} {
		step()
		count, got, err := totals(t, s.Store, 0)
		if count != (sealedDays+1)*daySamples || math.Abs(got-sum-1e6) > 1 || err != nil {
			t.Fatalf("count=%d sum=%v, %v, want one value of %v replaced by a million", count, got, err, sum)
		}
		if got := s.digest(); !slices.Equal(got.Days, want.Days) {
			t.Fatalf("the digest is %v, want %v", got.Days, want.Days)
		}
	}
}

func TestDeletionErasesCorrectedSamples(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	first := s.fileOfDay(0)
	corrected := columns(10, 1, 0)
	corrected.Rule, corrected.Values[0] = rules.Overwrite, 1e6
	must(t, s.Append(t.Context(), 0, corrected))
	s.flush()
	s.deleteDays(0, 1, corrected.Keys[0])
	s.flush()
	s.compact()
	if slices.Contains(s.files(), first) {
		t.Error("the file with the samples from before the correction is still there")
	}
}

// TestTinyFileIsRewrittenOnce leaves one short series in a sealed file, whose rollups weigh more than its chunk.
func TestTinyFileIsRewrittenOnce(t *testing.T) {
	t.Parallel()
	s := &sealedShard{T: t, node: newNode(t, duckdb.Options{SealBytes: daySealBytes})}
	s.start()
	appendNoise(t, s.Store, "cpu", 0, daySamples)
	kept := outbound.Columns{Keys: []string{"keep"}, Series: make([]uint32, 100), Values: make([]float64, 100)}
	for at := range int64(100) {
		kept.Timestamps = append(kept.Timestamps, at)
	}
	must(t, s.Append(t.Context(), 0, kept))
	s.flush()
	appendNoise(t, s.Store, "cpu", 1, 10)
	s.flush()
	s.compact()
	must(t, s.Retain(t.Context(), 0, metric.Cutoffs{
		Default: metric.Timestamp(shardfile.DayMicros),
		Rules:   []metric.CutoffRule{{Pattern: "keep", Before: metric.TimestampMin}},
	}))
	s.flush()
	for range 10 {
		_, err := s.Compact(t.Context(), 0, false)
		must(t, err)
	}
	if s.NeedsCompaction(0) || len(s.files()) != 1 {
		t.Errorf("compaction goes on with the files %q", s.files())
	}
}

// freeSpace is an outbound.DiskGauge.
type freeSpace struct{ atomic.Int64 }

func (f *freeSpace) FreeBytes() (int64, error) { return f.Load(), nil }

func TestExpiryUnlinksSealedFilesOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := &freeSpace{}
	disk.Store(math.MaxInt64)
	s := newSealedShard(t, duckdb.Options{Disk: disk})
	s.compact()
	disk.Store(0)
	must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.Timestamp(2 * shardfile.DayMicros)}))
	s.compact()
	s.check(sealedDays, 0, 0, whole) // The cut-off is not durable yet.
	s.flush()
	s.compact()
	s.check(sealedDays-2, 0, 0, whole, whole, whole, whole)
}

func TestMeasureLeavesOutDeadSealedRows(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	bytesOfDay := func(day archive.Day) (bytes int64) {
		b, err := s.Measure(t.Context(), 0, metric.RetentionPolicy{}, 100)
		must(t, err)
		for _, span := range b.History {
			if span.First == day {
				bytes += int64(span.Bytes)
			}
		}
		return bytes
	}
	before := bytesOfDay(1)
	s.deleteDays(1, 2, columns(10, 1, 0).Keys[:5]...)
	must(t, s.Retain(t.Context(), 0, metric.Cutoffs{Default: metric.Timestamp(shardfile.DayMicros)}))
	s.flush()
	if expired, half := bytesOfDay(0), bytesOfDay(1); expired != 0 || half < before*4/10 || half > before*6/10 {
		t.Errorf("the expired day has %d bytes, and half of a day %d of %d", expired, half, before)
	}
}

func TestDamageStaysInItsSealedFile(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(*testing.T, string){
		"flipped":   flipMiddleOf,
		"missing":   func(t *testing.T, path string) { t.Helper(); must(t, os.Remove(path)) },
		"truncated": func(t *testing.T, path string) { t.Helper(); must(t, os.Truncate(path, 5000)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSealedShard(t, duckdb.Options{})
			s.compact()
			damage(t, s.fileOfDay(3))
			s.restart()
			const message = "the stored data of shard 0 is corrupt on these days (UTC): 1970-01-04"
			if _, err := readDay(t, s.Store, 3); fault.KindOf(err) != fault.Corrupt ||
				fault.From(err).Message() != message || !slices.Equal(s.BadBlocks(), []string{message}) {
				t.Fatalf("the damaged day: %v, %q, want %q", err, s.BadBlocks(), message)
			}
			pinned, err := s.PinContent(0)
			must(t, err)
			if _, err := pinned(t.Context()); fault.KindOf(err) != fault.Corrupt {
				t.Fatalf("the digest of a damaged replica: %v, want Corrupt", err)
			}
			appendNoise(t, s.Store, "cpu", sealedDays+1, daySamples)
			s.flush()
			s.compact()
			if count, err := readDay(t, s.Store, 4); count != whole || err != nil {
				t.Fatalf("another day has %d samples, %v", count, err)
			}
			s.deleteDays(3, 4)
			s.flush()
			s.compact()
			s.check(sealedDays, whole, whole, whole, 0, whole, whole, whole)
			if left := s.BadBlocks(); len(left) > 0 {
				t.Errorf("BadBlocks=%q after the day was deleted", left)
			}
		})
	}
}

func TestUnreadableSealedFileDoesNotStopSealing(t *testing.T) {
	t.Parallel()
	var isUnreadable atomic.Bool
	s := newSealedShard(t, duckdb.Options{}.WithFault(func(statement string) string {
		if isUnreadable.Load() && strings.Contains(statement, ".days WHERE") {
			return "IO Error: injected"
		}
		return ""
	}))
	s.compact()
	s.deleteDays(1, 2, columns(10, 1, 0).Keys[0])
	appendNoise(t, s.Store, "cpu", sealedDays+1, daySamples)
	s.flush()
	isUnreadable.Store(true)
	if _, err := s.Compact(t.Context(), 0, false); err == nil {
		t.Fatal("the review of an unreadable file has succeeded")
	}
	s.compact()
	if u := s.Upkeep(); u.SealedFiles != sealedDays+1 || u.EraseBacklogBytes == 0 {
		t.Errorf("%+v, want one more file, and the deleted samples in the backlog", u)
	}
}

func TestScrubFindsDecay(t *testing.T) {
	t.Parallel()
	var now, reports atomic.Int64
	now.Store(time.Now().UnixMicro())
	o := duckdb.Options{OnCorrupt: func(shard.ID, error) { reports.Add(1) }}
	s := newSealedShard(t, o.WithClock(now.Load))
	s.compact()
	s.restart()
	before := s.digest()
	flipMiddleOf(t, s.files()[0])
	if s.Upkeep().ScrubbedBytes != 0 || !slices.Equal(s.digest().Days, before.Days) || reports.Load() != 0 {
		t.Fatalf("a repeated digest has read sealed files, or the scrub is early: %+v", s.Upkeep())
	}
	now.Add(duckdb.ScrubPeriodDefault.Microseconds())
	compactFully(t, s.Store, true)
	for s.Upkeep().ScrubbedBytes < s.Upkeep().SealedBytes {
		s.ForgetPins()
		if !s.NeedsCompaction(0) {
			t.Fatalf("the scrub has stopped at %+v", s.Upkeep())
		}
		_, err := s.Compact(t.Context(), 0, false)
		must(t, err)
	}
	if reports.Load() != 1 || len(s.BadBlocks()) != 1 || s.NeedsCompaction(0) {
		t.Errorf("%d reports, BadBlocks=%q", reports.Load(), s.BadBlocks())
	}
}

func TestLostHeadRemovesNoSealedFile(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	stop(t, s.node)
	heads, err := filepath.Glob(shardFile(s.node, 0, "*.duckdb"))
	must(t, err)
	for _, path := range append(heads, shardFile(s.node, 0, "CURRENT")) {
		must(t, os.Remove(path))
	}
	if _, err := start(t, s.node).Open(t.Context(), 0); fault.KindOf(err) != fault.Corrupt ||
		len(s.files()) != sealedDays {
		t.Errorf("Open: %v with %d sealed files, want Corrupt and all", err, len(s.files()))
	}
}

// TestSealStartsOverAfterADeletion flushes a deletion while the first seal reads its inputs.
func TestSealStartsOverAfterADeletion(t *testing.T) {
	t.Parallel()
	var s *sealedShard
	var interrupted atomic.Bool
	s = newSealedShard(t, duckdb.Options{}.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "CREATE TABLE sealing") && !interrupted.Swap(true) {
			s.deleteDays(0, 1, columns(10, 1, 0).Keys[0])
			s.flush()
		}
		return ""
	}))
	s.compact()
	s.restart()
	s.check(len(s.files()), whole-whole/10, whole, whole, whole, whole, whole)
	if !interrupted.Load() || len(s.files()) == 0 {
		t.Error("nothing was sealed")
	}
}

// TestCrashImagesOfSeals opens a copy of the directory from before every statement of a seal and of a rewrite.
func TestCrashImagesOfSeals(t *testing.T) {
	t.Parallel()
	var s *sealedShard
	var images []string
	var recording atomic.Bool
	s = newSealedShard(t, duckdb.Options{}.WithFault(func(statement string) string {
		isStep := slices.ContainsFunc([]string{"COMMIT", "FORCE CHECKPOINT", "DETACH"}, func(prefix string) bool {
			return strings.HasPrefix(statement, prefix)
		})
		if isStep && recording.Load() {
			images = append(images, filepath.Join(t.TempDir(), "image"))
			must(t, os.CopyFS(images[len(images)-1], os.DirFS(s.node.options.Directory)))
		}
		return ""
	}))
	step := func() {
		recording.Store(true)
		defer recording.Store(false)
		_, err := s.Compact(t.Context(), 0, false)
		must(t, err)
	}
	step()
	s.deleteDays(0, 1, columns(10, 1, 0).Keys[0])
	sealing := len(images)
	s.flush()
	step()
	step()
	for i, image := range images {
		stop(t, s.node)
		s.node.options.Directory = image
		s.start()
		first := uint64(whole)
		if i >= sealing {
			first -= whole / 10
		}
		_, err := s.Compact(t.Context(), 0, false) // It removes the leftovers.
		must(t, err)
		s.check(s.Upkeep().SealedFiles, first, whole)
	}
	if sealing == 0 || len(images) == sealing {
		t.Errorf("%d images, %d of them of the seal", len(images), sealing)
	}
}

func TestInterruptedTransferKeepsSealedFiles(t *testing.T) {
	t.Parallel()
	from := newSealedShard(t, duckdb.Options{})
	from.compact()
	made, err := from.MakeSnapshot(t.Context(), 0)
	must(t, err)
	from.deleteDays(0, 2) // The snapshot keeps their files.
	from.flush()
	from.compact()
	to := &sealedShard{T: t, node: newNode(t, duckdb.Options{})}
	to.start()
	transfer := func(bytes int64) (outbound.SnapshotWriter, int64) {
		w, err := to.ReceiveSnapshot(t.Context(), 0, made.Manifest)
		must(t, err)
		data, err := from.OpenSnapshot(t.Context(), 0, w.Request())
		must(t, err)
		_, err = io.Copy(w, io.LimitReader(data, bytes))
		must(t, errors.Join(err, data.Close()))
		return w, data.Bytes
	}
	finished := shard.SealedBytes(made.Sealed[:2])
	w, all := transfer(finished + 100)
	must(t, w.Abort())
	to.restart()
	to.compact()
	w, rest := transfer(math.MaxInt64)
	if rest != all-finished {
		t.Errorf("the second transfer has %d of %d bytes, want all but %d", rest, all, finished)
	}
	must(t, w.Commit(t.Context()))
	_, err = to.InstallSnapshot(t.Context(), 0, made.Manifest)
	must(t, err)
	to.check(sealedDays, whole, whole, whole, whole, whole, whole)
	from.ReleaseSnapshot(0, made.Manifest)
	from.compact()
	from.check(sealedDays-2, 0, 0, whole)
}

func TestDamagedSealedFileIsNotSent(t *testing.T) {
	t.Parallel()
	s := newSealedShard(t, duckdb.Options{})
	s.compact()
	flipMiddleOf(t, s.files()[0])
	made, err := s.MakeSnapshot(t.Context(), 0)
	must(t, err)
	data, err := s.OpenSnapshot(t.Context(), 0, made.Manifest)
	must(t, err)
	_, err = io.Copy(io.Discard, data)
	must(t, data.Close())
	if fault.KindOf(err) != fault.Corrupt || len(s.BadBlocks()) != 1 {
		t.Errorf("reading the snapshot: %v, BadBlocks=%q", err, s.BadBlocks())
	}
}

// TestGoldenSealedFiles opens a stored head of format 9 with its sealed file, which has a mask. The digest is the one
// that all later releases must compute.
func TestGoldenSealedFiles(t *testing.T) {
	t.Parallel()
	const golden, format = "testdata/sealed_v9.tar.gz", 9
	s := &sealedShard{T: t, node: newNode(t, duckdb.Options{SealBytes: tinySealBytes * 10}), index: 10}
	s.start()
	if *rewrite {
		for day := range int64(3) {
			appendNoise(t, s.Store, "cpu", day, 1000)
			s.flush()
		}
		s.compact()
		s.deleteDays(1, 2, columns(10, 1, 0).Keys[0])
		s.flush()
		stop(t, s.node)
		storeGoldenFolder(t, golden, shardFile(s.node, 0, ""))
		s.start()
	}
	stop(t, s.node)
	extractGoldenFolder(t, golden, shardFile(s.node, 0, ""))
	s.start()
	s.check(1, 1000, 900, 1000)
	const want = "5e37048156471f2cdc1b622b307113a63d09fe42b34ba26d1d87415fcd5b6001"
	if got := hex.EncodeToString(s.digest().Sum); got != want || formatOf(t, s.Store) != format {
		t.Errorf("the digest is %s in format %d, want %s", got, formatOf(t, s.Store), want)
	}
	compactFully(t, s.Store, true)
	if got := hex.EncodeToString(s.digest().Sum); got != want {
		t.Errorf("the digest is %s after a rewrite, want %s", got, want)
	}
}

func storeGoldenFolder(t *testing.T, golden, directory string) {
	t.Helper()
	var compressed bytes.Buffer
	zipped := gzip.NewWriter(&compressed)
	files := tar.NewWriter(zipped)
	must(t, errors.Join(files.AddFS(os.DirFS(directory)), files.Close(), zipped.Close()))
	must(t, os.WriteFile(golden, compressed.Bytes(), 0o600))
}

func extractGoldenFolder(t *testing.T, golden, directory string) {
	t.Helper()
	compressed, err := os.ReadFile(golden)
	must(t, errors.Join(err, os.RemoveAll(directory), os.Mkdir(directory, 0o700)))
	zipped, err := gzip.NewReader(bytes.NewReader(compressed))
	must(t, err)
	files := tar.NewReader(zipped)
	for h, err := files.Next(); !errors.Is(err, io.EOF); h, err = files.Next() {
		must(t, err)
		content, err := io.ReadAll(files)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(directory, filepath.Base(h.Name)), content, 0o600)))
	}
}
