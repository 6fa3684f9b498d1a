package raftlog

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
)

// workload appends incompressible entries to all Raft groups in turn. Each group is truncated whenever the store has
// received periodBytes, at a different time than the others.
type workload struct {
	groups, entryBytes      int
	periodBytes, totalBytes int
	memtableBytes           uint64
}

// run returns the bytes written to files for each byte of entries, and the largest size of the store.
func (w workload) run(tb testing.TB) (amplification float64, diskBytesMax uint64) {
	tb.Helper()
	files := &countingFS{FS: vfs.NewMem()}
	s, err := Open(Options{
		Dir: "log", FS: files, Log: zerolog.Nop(), Fatal: func(err error) { tb.Error(err) },
		MemtableBytes: w.memtableBytes,
	})
	if err != nil {
		tb.Fatal(err)
	}
	random := rand.NewChaCha8([32]byte{})
	rounds, period := w.totalBytes/w.entryBytes/w.groups, w.periodBytes/w.entryBytes/w.groups
	for round := range rounds {
		index := uint64(round + 1)
		writes := make([]multiraft.LogWrite, w.groups)
		for g := range writes {
			data := make([]byte, w.entryBytes)
			_, _ = random.Read(data)
			writes[g] = multiraft.LogWrite{
				Group:     multiraft.GroupID(g),
				HardState: &raftpb.HardState{Term: new(uint64(1)), Commit: new(index - 1)},
				Entries:   []*raftpb.Entry{{Index: new(index), Term: new(uint64(1)), Data: data}},
			}
			if round == 0 {
				writes[g].Create = &multiraft.LogIdentity{ReplicaID: 1}
			} else if (round+g*period/w.groups)%period == 0 {
				writes[g].Truncate = &multiraft.LogPoint{Index: index, Term: 1}
			}
		}
		if err := s.Write(writes); err != nil {
			tb.Fatal(err)
		}
		if round%max(1, int(w.memtableBytes)/w.entryBytes/w.groups) == 0 {
			diskBytesMax = max(diskBytesMax, awaitIdle(s.db).DiskSpaceUsage())
		}
	}
	if err := s.Close(); err != nil {
		tb.Fatal(err)
	}
	return float64(files.written.Load()) / float64(rounds*w.groups*w.entryBytes), diskBytesMax
}

// awaitIdle waits for flushes and compactions. At a real rate of writes they keep up, and a backlog would hide work.
func awaitIdle(db *pebble.DB) *pebble.Metrics {
	for {
		if m := db.Metrics(); m.Flush.NumInProgress == 0 && m.Compact.NumInProgress == 0 {
			return m
		}
		time.Sleep(time.Millisecond) // Pebble has no call that waits for them
	}
}

// countingFS counts the bytes written to all files.
type countingFS struct {
	vfs.FS
	written atomic.Int64
}

// Create implements vfs.FS.
func (c *countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	return countingFile{f, c}, err
}

// ReuseForWrite implements vfs.FS.
func (c *countingFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.ReuseForWrite(from, name, category)
	return countingFile{f, c}, err
}

type countingFile struct {
	vfs.File
	fs *countingFS
}

// Write implements vfs.File.
func (f countingFile) Write(p []byte) (int, error) {
	f.fs.written.Add(int64(len(p)))
	return f.File.Write(p)
}

func TestEntriesAreWrittenAboutTwice(t *testing.T) {
	t.Parallel()
	w := workload{groups: 8, entryBytes: 4 << 10, periodBytes: 16 << 20, totalBytes: 40 << 20, memtableBytes: 512 << 10}
	amplification, diskBytes := w.run(t)
	if amplification > 2.5 || diskBytes > 2*uint64(w.periodBytes) {
		t.Errorf("entries were written %.1f times and took up to %d MiB, want at most 2.5 times and %d MiB",
			amplification, diskBytes>>20, 2*w.periodBytes>>20)
	}
}

func BenchmarkWriteAmplification(b *testing.B) {
	for _, entryBytes := range []int{512, 4 << 10} {
		b.Run(fmt.Sprintf("entry=%d", entryBytes), func(b *testing.B) {
			w := workload{
				groups: 8, entryBytes: entryBytes, periodBytes: 256 << 20, totalBytes: 512 << 20,
				memtableBytes: memtableBytesDefault,
			}
			b.SetBytes(int64(w.totalBytes))
			for b.Loop() {
				amplification, diskBytes := w.run(b)
				b.ReportMetric(amplification, "written/byte")
				b.ReportMetric(float64(diskBytes>>20), "disk-MiB")
			}
		})
	}
}
