package engine

// The driver registers the data generators of TPC-H and TPC-DS, whose licence restricts their distribution, and has no
// option to omit them. The linker takes a symbol from a static library only if the program lacks it, so these
// definitions keep both libraries out of every program that imports this package.

/*
#include <stdint.h>

// Layout 2 of duckdb_extension_descriptor, from duckdb_static_extension.h in the driver's platform modules.
struct descriptor {
	uint32_t version;
	void *set_error, *internal;
	const char *name, *extension_version, *api_version;
	void *entry_cpp, *entry_capi_v1, *entry_capi_v2;
	void (*database_callback)(void *database);
};

static void do_nothing(void *database) {}

// A failed registration would make every database fail to open, so this describes a capability without an effect.
static int32_t describe_empty(struct descriptor *d, const char *name) {
	d->version = 2;
	d->name = name;
	d->database_callback = do_nothing;
	return 0;
}

int32_t duckdb_extension_tpch_describe(struct descriptor *d) { return describe_empty(d, "without_tpch"); }
int32_t duckdb_extension_tpcds_describe(struct descriptor *d) { return describe_empty(d, "without_tpcds"); }
*/
import "C"
