//go:build !linux

package system

// ReleaseForeignBytes does nothing: only on Linux do the allocators of DuckDB and C have a call that releases memory.
func ReleaseForeignBytes() {}

// BoundForeignRetention does nothing: only glibc needs it.
func BoundForeignRetention() {}
