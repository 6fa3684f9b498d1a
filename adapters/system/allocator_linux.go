package system

/*
#include <malloc.h>
#include <stddef.h>

// DuckDB brings its own allocator on most systems, and the C library of some has no malloc_trim. Both may be missing.
extern __attribute__((weak)) int duckdb_je_mallctl(const char *name, void *old, size_t *old_size, void *value, size_t value_size);
extern __attribute__((weak)) int malloc_trim(size_t pad);

static void release(void) {
	if (duckdb_je_mallctl) {
		duckdb_je_mallctl("arena.4096.purge", NULL, NULL, NULL, 0); // 4096 stands for all arenas
	}
	if (malloc_trim) {
		malloc_trim(0);
	}
}

static void retain_at_most(int bytes) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, bytes);
	mallopt(M_TRIM_THRESHOLD, bytes);
#endif
}
*/
import "C"

// ReleaseForeignBytes returns the free memory of DuckDB's and C's allocators to the operating system.
func ReleaseForeignBytes() { C.release() }

// arenaRetainedBytesMax bounds the free memory at the end of each of glibc's arenas.
const arenaRetainedBytesMax = 1 << 20

// BoundForeignRetention fixes the thresholds of glibc's allocator. By default they rise with the largest block that was
// freed, until each arena keeps up to 64 MiB that malloc_trim does not return. Go calls DuckDB from any thread, so over
// time that happens to all arenas, of which there are up to eight for each core.
func BoundForeignRetention() { C.retain_at_most(arenaRetainedBytesMax) }
