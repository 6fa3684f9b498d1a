package parquet

import (
	"context"
	"io"
	"os"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/system"
)

// smallDisk has only the files of one directory, each of one block.
type smallDisk struct {
	directory string
	blocks    int
}

func (d *smallDisk) files() int { return len(must(os.ReadDir(d.directory))) }

func (d *smallDisk) FreeBytes() (int64, error) { return int64(d.blocks-d.files()) * blockBytes, nil }

func TestCacheYieldsDiskSpace(t *testing.T) {
	disk := &smallDisk{directory: t.TempDir(), blocks: 13}
	options := Options{Directory: disk.directory, Disk: disk, DiskFreeBytesMin: 10 * blockBytes}
	a := New(options)
	query := func(wantFiles int) {
		t.Helper()
		for i := range byte(6) {
			content := append(make([]byte, blockBytes-1), i)
			o := objectOf("o", content)
			check(t, a.cache.use(t.Context(), o, func(_ context.Context, _ object, w io.Writer) error {
				_, err := w.Write(content)
				return err
			}, func(string) error {
				if got, want := must(a.FreeBytes())/blockBytes, int64(min(disk.blocks, 10)); got < want {
					t.Errorf("during a query, writes see %d free blocks, want %d", got, want)
				}
				return nil
			}))
		}
		if got := disk.files(); got != wantFiles {
			t.Errorf("%d files after a query, want %d", got, wantFiles)
		}
	}
	restartWith := func(blocks, wantFiles int) {
		t.Helper()
		disk.blocks = blocks
		a = New(options)
		once, cancel := context.WithCancel(t.Context())
		cancel()
		check(t, a.Run(once, system.NewClock()))
		if got := disk.files(); got != wantFiles {
			t.Errorf("%d files on a disk of %d blocks, want %d", got, blocks, wantFiles)
		}
	}
	query(3)
	restartWith(12, 2)
	restartWith(5, 0)
	query(1)
	restartWith(5, 0)
}
