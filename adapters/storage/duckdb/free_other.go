//go:build !linux

package duckdb

import "golang.org/x/sys/unix"

// blockBytes returns the unit in which stat counts blocks.
func blockBytes(stat unix.Statfs_t) uint64 { return uint64(stat.Bsize) }
