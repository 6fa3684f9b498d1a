package duck

/*
#cgo LDFLAGS: -lm
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

// DuckDB's functions for the callback of a scalar function. All handles are pointers.
void *duckdb_scalar_function_get_extra_info(void *info);
void duckdb_scalar_function_set_error(void *info, const char *error);
uint64_t duckdb_data_chunk_get_size(void *chunk);
void *duckdb_data_chunk_get_vector(void *chunk, uint64_t column);
void *duckdb_vector_get_data(void *vector);
uint64_t *duckdb_vector_get_validity(void *vector);
void duckdb_vector_ensure_validity_writable(void *vector);

// They are in C so that their results have the digits of the C library, as DuckDB's own do.
typedef struct {
	const char *name;
	int arguments;
	bool takes_digits; // the second argument is an INTEGER
	bool (*compute)(double x, double y, double *result); // false outside its domain
} math_function;

static bool round_scaled(double x, double digits, double *result) {
	double scale = pow(10, fabs(digits));
	*result = digits < 0 ? round(x / scale) * scale : round(x * scale) / scale;
	if (!isfinite(*result)) *result = digits < 0 ? 0 : x;
	return true;
}

// A product that misses a tie only by the binary error of x, as 1.005 * 100 does, is that tie.
static bool round_decimal(double x, double digits, double *result) {
	bool is_precise = fabs(x) * pow(10, digits) < 1e12;
	return round_scaled(is_precise ? x + ldexp(x, -50) : x, digits, result);
}

#define CHECKED(name, undefined, value) \
	static bool name(double x, double y, double *result) { *result = (value); return !(undefined); }

CHECKED(checked_sqrt, x < 0, sqrt(x))
CHECKED(checked_ln, x <= 0, log(x))
CHECKED(checked_log10, x <= 0, log10(x))
CHECKED(checked_log2, x <= 0, log2(x))
CHECKED(checked_log, x <= 0 || x == 1 || y <= 0, log10(y) / log10(x))
CHECKED(checked_sin, isinf(x), sin(x))
CHECKED(checked_cos, isinf(x), cos(x))
CHECKED(checked_tan, isinf(x), tan(x))
CHECKED(checked_cot, isinf(x) || x == 0, 1 / tan(x))
CHECKED(checked_asin, fabs(x) > 1, asin(x))
CHECKED(checked_acos, fabs(x) > 1, acos(x))
CHECKED(checked_atanh, fabs(x) > 1, atanh(x))
CHECKED(checked_gamma, x == 0, tgamma(x))
CHECKED(checked_lgamma, x == 0, lgamma(x))

static math_function *math_function_at(int i) {
	static math_function all[] = {
		{"round", 2, true, round_scaled}, {"sqrt", 1, false, checked_sqrt}, {"ln", 1, false, checked_ln},
		{"log", 1, false, checked_log10}, {"log", 2, false, checked_log}, {"log10", 1, false, checked_log10},
		{"log2", 1, false, checked_log2}, {"sin", 1, false, checked_sin}, {"cos", 1, false, checked_cos},
		{"tan", 1, false, checked_tan}, {"cot", 1, false, checked_cot}, {"asin", 1, false, checked_asin},
		{"acos", 1, false, checked_acos}, {"atanh", 1, false, checked_atanh}, {"gamma", 1, false, checked_gamma},
		{"lgamma", 1, false, checked_lgamma}, {"round_decimal", 2, true, round_decimal},
	};
	return i < (int)(sizeof all / sizeof *all) ? &all[i] : NULL;
}

static bool is_null(uint64_t *validity, uint64_t row) { return validity && !(validity[row / 64] >> row % 64 & 1); }

static void compute_vector(void *info, void *input, void *output) {
	math_function *f = duckdb_scalar_function_get_extra_info(info);
	void *first = duckdb_data_chunk_get_vector(input, 0), *last = duckdb_data_chunk_get_vector(input, f->arguments - 1);
	uint64_t *first_valid = duckdb_vector_get_validity(first), *last_valid = duckdb_vector_get_validity(last);
	double *xs = duckdb_vector_get_data(first), *results = duckdb_vector_get_data(output);
	void *ys = duckdb_vector_get_data(last);
	for (uint64_t row = 0, rows = duckdb_data_chunk_get_size(input); row < rows; row++) {
		if (is_null(first_valid, row) || is_null(last_valid, row)) {
			duckdb_vector_ensure_validity_writable(output);
			duckdb_vector_get_validity(output)[row / 64] &= ~((uint64_t)1 << row % 64);
			continue;
		}
		double y = f->takes_digits ? ((int32_t *)ys)[row] : ((double *)ys)[row];
		if (!f->compute(xs[row], y, &results[row])) {
			char message[128];
			snprintf(message, sizeof message, f->arguments == 1 ? "%s(%g) is undefined" : "%s(%g, %g) is undefined",
				f->name, xs[row], y);
			duckdb_scalar_function_set_error(info, message);
			return;
		}
	}
}

static void *math_callback(void) { return compute_vector; }
*/
import "C"

import (
	"errors"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// registerMath replaces some of DuckDB's functions of doubles. Its round(21.15, 1) is 21.1, since the nearest double is
// slightly less, and the others return NaN or infinity outside their domains, which TRY would not turn into NULL.
func (i *instance) registerMath() error {
	double, integer := mapping.CreateLogicalType(mapping.TypeDouble), mapping.CreateLogicalType(mapping.TypeInteger)
	defer mapping.DestroyLogicalType(&double)
	defer mapping.DestroyLogicalType(&integer)
	for n := C.int(0); C.math_function_at(n) != nil; n++ {
		definition, f := C.math_function_at(n), mapping.CreateScalarFunction()
		mapping.ScalarFunctionSetName(f, C.GoString(definition.name))
		mapping.ScalarFunctionAddParameter(f, double)
		if definition.takes_digits {
			mapping.ScalarFunctionAddParameter(f, integer)
		} else if definition.arguments > 1 {
			mapping.ScalarFunctionAddParameter(f, double)
		}
		mapping.ScalarFunctionSetReturnType(f, double)
		mapping.ScalarFunctionSetExtraInfo(f, unsafe.Pointer(definition), nil)
		mapping.ScalarFunctionSetFunction(f, C.math_callback())
		state := mapping.RegisterScalarFunction(i.conn, f)
		mapping.DestroyScalarFunction(&f)
		if state == mapping.StateError {
			return errors.New("register " + C.GoString(definition.name))
		}
	}
	return nil
}
