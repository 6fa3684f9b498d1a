package system

/*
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
*/
import "C"

// ReleaseForeignBytes returns the free memory of DuckDB's and C's allocators to the operating system.
func ReleaseForeignBytes() { C.release() }
