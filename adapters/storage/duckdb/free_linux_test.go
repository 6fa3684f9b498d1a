package duckdb

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeBytesAreCountedInFragments(t *testing.T) {
	for _, c := range []struct {
		what        string
		free        uint64
		block, part int64
		want        int64
	}{
		{"a disk", 10, 4096, 4096, 40960},
		{"FUSE, which moves a MiB at a time", 10, 1 << 20, 4096, 40960},
		{"an old kernel", 10, 4096, 0, 40960},
		{"a file system without a limit", 1 << 62, 4096, 4096, math.MaxInt64},
	} {
		if got := available(unix.Statfs_t{Bavail: c.free, Bsize: c.block, Frsize: c.part}); got != c.want {
			t.Errorf("%s has %d bytes free, want %d", c.what, got, c.want)
		}
	}
}
