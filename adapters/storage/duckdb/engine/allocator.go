package engine

// DuckDB 1.5's allocator returns memory with MADV_FREE, after which kernels with CVE-2026-97945 can lose writes to it.
// jemalloc reads these options last. DuckDB 2.0.1 has this setting itself.

// const char *duckdb_je_malloc_conf_2_conf_harder = "muzzy_decay_ms:0";
import "C"
