package duckdb

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// blockBytes returns the unit in which stat counts blocks. That is the fragment size, which old kernels omit. Bsize,
// the size for efficient transfers, is much larger on FUSE.
func blockBytes(stat unix.Statfs_t) uint64 { return uint64(cmp.Or(stat.Frsize, stat.Bsize)) }
