package duckdb_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// With eight shards, each gets memory for a little more than one day of noise, and eight times as much disk space.
	spillShards      = 8
	spillMemoryBytes = 11 * daySamples
	spillCacheBytes  = 4 * spillShards * spillMemoryBytes
	spillDiskBytes   = 8 * spillMemoryBytes
)

// spillingShard is a shard 0 whose recent chunks do not fit into memory.
type spillingShard struct {
	*sealedShard
	statements *atomic.Int64 // that read chunks
}

func newSpillingShard(t *testing.T, o duckdb.Options, days int64) spillingShard {
	t.Helper()
	s := spillingShard{statements: new(atomic.Int64)}
	o.CacheBytesMax = spillCacheBytes
	s.sealedShard = &sealedShard{T: t, node: newNode(t, o.WithFault(func(statement string) string {
		if strings.HasPrefix(statement, "SELECT") && strings.Contains(statement, ".packs") {
			s.statements.Add(1)
		}
		return ""
	}))}
	s.start()
	for day := range days {
		appendNoise(t, s.Store, "cpu", day, daySamples)
		s.flush()
	}
	return s
}

func (s spillingShard) start() {
	s.sealedShard.start()
	for id := shard.ID(2); id < spillShards; id++ {
		open(s.T, s.Store, id)
	}
}

func (s spillingShard) restart() {
	stop(s.T, s.node)
	s.start()
}

func (s spillingShard) folder() string { return spillFolder(s.node.options.Directory) }

func spillFolder(directory string) string { return filepath.Join(directory, "duckdb-temp", "chunks") }

func (s spillingShard) spilled() []string {
	s.Helper()
	paths, err := filepath.Glob(filepath.Join(s.folder(), "0-*"))
	must(s.T, err)
	return paths
}

func bytesIn(directory string) (bytes int64) {
	entries, _ := os.ReadDir(directory)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// expect checks the samples of a day, and whether a first query of it runs a statement.
func (s spillingShard) expect(day int64, samples uint64, wantCached bool) {
	s.Helper()
	s.ForgetBlocks()
	before := s.statements.Load()
	got, err := readDay(s.T, s.Store, day)
	if cached := s.statements.Load() == before; got != samples || err != nil || cached != wantCached {
		s.Fatalf("day %d has %d samples, %v, cached: %t; want %d, %t", day, got, err, cached, samples, wantCached)
	}
}

func TestSpilledChunksNeedNoStatement(t *testing.T) {
	t.Parallel()
	const days = 20
	s := newSpillingShard(t, duckdb.Options{}, days)
	s.compact()
	for day := int64(days - 8); day < days; day++ {
		s.expect(day, daySamples, true)
	}
	s.expect(0, daySamples, false)
	_, _, memory := s.CacheUse()
	if disk := bytesIn(s.folder()); disk > spillDiskBytes || memory > 3*spillMemoryBytes {
		t.Errorf("%d bytes on the disk, and %d in memory with one day's blocks", disk, memory)
	}
	appendNoise(t, s.Store, "cpu", days-5, daySamples) // late
	s.flush()
	s.expect(days-5, 2*daySamples, true)
}

func TestSpilledChunksKeepFewFilesOpen(t *testing.T) {
	t.Parallel()
	const days, filesMax = 6, 8
	s := newSpillingShard(t, duckdb.Options{CacheFilesMax: filesMax * spillShards}, days)
	for range 2 {
		if files := len(s.spilled()); files == 0 || files > filesMax {
			t.Errorf("%d files, want 1 to %d", files, filesMax)
		}
		s.expect(days-2, daySamples, true)
		s.expect(0, daySamples, false)
		s.restart()
	}
}

func TestManyFlushesKeepTheRecentChunks(t *testing.T) {
	t.Parallel()
	const flushes, samples = 70, 10
	s := newSpillingShard(t, duckdb.Options{}, 4)
	for range flushes {
		appendNoise(t, s.Store, "cpu", 4, samples)
		s.flush()
	}
	s.expect(0, daySamples, true)
	s.expect(4, flushes*samples, true)
}

func TestLostSpilledChunksCostOnlyTime(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(t *testing.T, path string){
		"wrong bit": flipMiddleOf,
		"truncated": func(t *testing.T, path string) { t.Helper(); must(t, os.Truncate(path, 100)) },
		"removed":   func(t *testing.T, path string) { t.Helper(); must(t, os.Remove(path)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const days = 5
			s := newSpillingShard(t, duckdb.Options{}, days)
			for _, isStopped := range []bool{false, true} {
				if isStopped {
					stop(t, s.node)
				}
				if len(s.spilled()) == 0 {
					t.Fatal("no chunks are in files")
				}
				for _, path := range s.spilled() {
					damage(t, path)
				}
				if isStopped {
					s.start()
				}
				s.check(0, whole, whole, whole, whole, whole)
			}
		})
	}
}

func TestDeletedSamplesLeaveSpilledChunks(t *testing.T) {
	t.Parallel()
	s := newSpillingShard(t, duckdb.Options{}, 5)
	s.deleteDays(1, 2)
	s.flush()
	if left := s.spilled(); len(left) > 0 {
		t.Errorf("the flush of a deletion has left %v", left)
	}
	s.compact()
	s.expect(0, daySamples, true)
	s.expect(1, 0, true)
	must(t, s.Destroy(t.Context(), 0))
	if left := s.spilled(); len(left) > 0 {
		t.Errorf("the shard has left %v", left)
	}
}

func TestExpiredSamplesLeaveSpilledChunks(t *testing.T) {
	t.Parallel()
	const days, samples = 4, daySamples / 2
	s := newSpillingShard(t, duckdb.Options{}, 0)
	for day := range int64(days) {
		appendNoise(t, s.Store, "cpu", day, samples)
		appendNoise(t, s.Store, "brief", day, samples)
		s.flush()
	}
	before := bytesIn(s.folder())
	must(t, s.Retain(t.Context(), 0, metric.Cutoffs{
		Default: metric.TimestampMin,
		Rules:   []metric.CutoffRule{{Pattern: "brief", Before: metric.Timestamp(days * shardfile.DayMicros)}},
	}))
	s.flush()
	if after := bytesIn(s.folder()); after == 0 || after > before*6/10 {
		t.Errorf("the files have %d bytes of %d, want about half", after, before)
	}
	s.expect(0, samples, true)
	stop(t, s.node)
	if kept, noise := bytesIn(s.folder()), int64(8*days*samples); kept < noise*8/10 || kept > noise*12/10 {
		t.Errorf("the stop has kept %d bytes, want about the %d of one metric", kept, noise)
	}
}

// sharedDisk has free space that the files of recent chunks reduce.
type sharedDisk struct {
	disk
	folder atomic.Pointer[string]
}

func (d *sharedDisk) FreeBytes() (int64, error) {
	free, err := d.disk.FreeBytes()
	if folder := d.folder.Load(); folder != nil {
		free -= bytesIn(*folder)
	}
	return free, err
}

func TestSpilledChunksGiveWayOnAFullDisk(t *testing.T) {
	t.Parallel()
	const reserve = 1 << 20
	gauge := &sharedDisk{}
	gauge.free.Store(1 << 30)
	s := newSpillingShard(t, duckdb.Options{Disk: gauge, DiskFreeBytesMin: reserve}, 5)
	gauge.folder.Store(new(s.folder()))
	must(t, s.Admit(t.Context(), 1))
	s.expect(0, daySamples, true)

	gauge.free.Store(reserve)
	must(t, s.Admit(t.Context(), 1))
	s.expect(0, daySamples, false)
	appendNoise(t, s.Store, "cpu", 5, daySamples)
	s.flush()
	s.expect(5, daySamples, true)
	stop(t, s.node)
	if bytes := bytesIn(s.folder()); bytes > 0 {
		t.Errorf("the cache has %d bytes on a full disk", bytes)
	}
}

func TestStopKeepsRecentChunks(t *testing.T) {
	t.Parallel()
	for _, days := range []int64{1, 6} {
		s := newSpillingShard(t, duckdb.Options{}, days)
		for range 2 {
			s.compact()
			before := s.statements.Load()
			s.restart()
			s.expect(0, daySamples, true)
			s.compact()
			s.expect(days-1, daySamples, true)
			if read := s.statements.Load() - before; read > 0 {
				t.Errorf("%d days: the start has read chunks with %d statements", days, read)
			}
		}
		if files := s.spilled(); days == 1 && len(files) > 0 {
			t.Errorf("%v stay, although they fit into memory", files)
		}
	}
}

// TestOutdatedChunksAreNotKept changes a shard in ways of which the kept files know nothing.
func TestOutdatedChunksAreNotKept(t *testing.T) {
	t.Parallel()
	// behindItsBack puts back the files of a stop after a change.
	behindItsBack := func(s spillingShard, change func()) {
		stop(s.T, s.node)
		saved := filepath.Join(s.TempDir(), "saved")
		must(s.T, os.CopyFS(saved, os.DirFS(s.folder())))
		s.start()
		change()
		stop(s.T, s.node)
		must(s.T, errors.Join(os.RemoveAll(s.folder()), os.Rename(saved, s.folder())))
		s.start()
	}
	for name, change := range map[string]func(s spillingShard){
		"kill after a deletion": func(s spillingShard) {
			s.restart()
			s.deleteDays(1, 2)
			s.flush()
			must(s.T, s.node.Crash())
			s.start()
		},
		"deletion by another program": func(s spillingShard) {
			behindItsBack(s, func() {
				s.deleteDays(1, 2)
				s.flush()
			})
		},
		"restore of other samples with the same index and generation": func(s spillingShard) {
			other := newSpillingShard(s.T, duckdb.Options{}, 0)
			for _, day := range []int64{0, 2, 3, 4, 5} {
				appendNoise(s.T, other.Store, "cpu", day, daySamples)
				other.flush()
			}
			stop(s.T, other.node)
			stop(s.T, s.node)
			own := shardFile(s.node, 0, "")
			must(s.T, errors.Join(os.RemoveAll(own), os.Rename(shardFile(other.node, 0, ""), own)))
			s.start()
		},
		"snapshot": func(s spillingShard) {
			s.restart()
			leader := newSpillingShard(s.T, duckdb.Options{}, 5)
			leader.deleteDays(1, 2)
			leader.flush()
			installSnapshot(s.T, leader.Store, s.Store)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSpillingShard(t, duckdb.Options{}, 5)
			change(s)
			if left := s.spilled(); len(left) > 0 {
				t.Errorf("%v are left", left)
			}
			s.check(0, whole, 0, whole, whole, whole)
		})
	}
}

func installSnapshot(t *testing.T, from, to *duckdb.Store) {
	t.Helper()
	made, err := from.MakeSnapshot(t.Context(), 0)
	must(t, err)
	w, err := to.ReceiveSnapshot(t.Context(), 0, made.Manifest)
	must(t, err)
	data, err := from.OpenSnapshot(t.Context(), 0, w.Request())
	must(t, err)
	_, err = io.Copy(w, data)
	must(t, errors.Join(err, data.Close(), w.Commit(t.Context())))
	_, err = to.InstallSnapshot(t.Context(), 0, made.Manifest)
	must(t, err)
}
