package duck

/*
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// DuckDB's functions for aggregates, which its Go binding does not have. All handles are pointers.
void *duckdb_create_aggregate_function(void);
void duckdb_destroy_aggregate_function(void **function);
void duckdb_aggregate_function_set_name(void *function, const char *name);
void duckdb_aggregate_function_add_parameter(void *function, void *type);
void duckdb_aggregate_function_set_return_type(void *function, void *type);
void duckdb_aggregate_function_set_functions(void *function, void *size, void *init, void *update, void *combine,
	void *finalize);
void duckdb_aggregate_function_set_error(void *info, const char *error);
int duckdb_register_aggregate_function(void *connection, void *function);

void raftmetrics_sum_update(void *, void *, void *);
void raftmetrics_sum_combine(void *, void *, void *, uint64_t);
void raftmetrics_sum_finalize(void *, void *, void *, uint64_t, uint64_t);
void raftmetrics_avg_finalize(void *, void *, void *, uint64_t, uint64_t);

// These run once for each group, where a call into Go would cost more than the sum.
enum { sum_state_bytes = 32 };
static uint64_t sum_size(void *info) { return sum_state_bytes; }
static void sum_init(void *info, void *state) { memset(state, 0, sum_state_bytes); }

static void set_sum_functions(void *function, void *finalize) {
	duckdb_aggregate_function_set_functions(function, sum_size, sum_init, raftmetrics_sum_update,
		raftmetrics_sum_combine, finalize);
}
*/
import "C"

import (
	"errors"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Aggregate functions that add doubles as the nodes do.
const (
	compensatedSum = "compensated_sum"
	compensatedAvg = "compensated_avg"
)

func (i *instance) registerSums() error {
	return errors.Join(
		i.registerSum(compensatedSum, 1, C.raftmetrics_sum_finalize),
		i.registerSum(compensatedAvg, 1, C.raftmetrics_avg_finalize),
		i.registerSum(pushdown.CompensatedMerge, 2, C.raftmetrics_sum_finalize),
	)
}

// registerSum defines an aggregate function that adds all of its arguments.
func (i *instance) registerSum(name string, parameters int, finalize unsafe.Pointer) error {
	double := mapping.CreateLogicalType(mapping.TypeDouble)
	defer mapping.DestroyLogicalType(&double)
	cName := C.CString(name)
	defer C.free(unsafe.Pointer(cName))
	function := C.duckdb_create_aggregate_function()
	defer C.duckdb_destroy_aggregate_function(&function)
	C.duckdb_aggregate_function_set_name(function, cName)
	for range parameters {
		C.duckdb_aggregate_function_add_parameter(function, double.Ptr)
	}
	C.duckdb_aggregate_function_set_return_type(function, double.Ptr)
	C.set_sum_functions(function, finalize)
	if C.duckdb_register_aggregate_function(i.conn.Ptr, function) != C.int(mapping.StateSuccess) {
		return errors.New("register " + name)
	}
	return nil
}

// sumState is the state of one group, in DuckDB's memory.
type sumState struct {
	finite    aggregate.Compensated
	nonFinite float64 // the sum of infinities and NaNs, which expressions and promql() can return
	count     uint64
}

var _ [C.sum_state_bytes]byte = [unsafe.Sizeof(sumState{})]byte{}

func (s *sumState) add(value float64) {
	s.count++
	if metric.IsFinite(value) {
		s.finite.Add(aggregate.Compensated{High: value})
	} else {
		s.nonFinite += value
	}
}

func (s *sumState) merge(other *sumState) {
	s.finite.Add(other.finite)
	s.nonFinite += other.nonFinite
	s.count += other.count
}

func (s *sumState) sum() (float64, error) {
	if s.nonFinite != 0 {
		return s.nonFinite, nil
	}
	return s.finite.Value()
}

func (s *sumState) avg() (float64, error) {
	sum, err := s.sum()
	return sum / float64(s.count), err
}

func sumStates(array unsafe.Pointer, count C.uint64_t) []*sumState {
	return unsafe.Slice((**sumState)(array), count)
}

//export raftmetrics_sum_update
func raftmetrics_sum_update(_, input, states unsafe.Pointer) {
	chunk := mapping.DataChunk{Ptr: input}
	count := C.uint64_t(mapping.DataChunkGetSize(chunk))
	for c := range mapping.DataChunkGetColumnCount(chunk) {
		vector := mapping.DataChunkGetVector(chunk, c)
		values := unsafe.Slice((*float64)(mapping.VectorGetData(vector)), count)
		var valid []uint64 // a bit for each row, read here because a call into DuckDB costs more than the sum
		if mask := mapping.VectorGetValidity(vector); mask != nil {
			valid = unsafe.Slice((*uint64)(mask), (count+63)/64)
		}
		for row, state := range sumStates(states, count) {
			if valid == nil || valid[row/64]&(1<<(row%64)) != 0 {
				state.add(values[row])
			}
		}
	}
}

//export raftmetrics_sum_combine
func raftmetrics_sum_combine(_, sources, targets unsafe.Pointer, count C.uint64_t) {
	from := sumStates(sources, count)
	for i, target := range sumStates(targets, count) {
		target.merge(from[i])
	}
}

//export raftmetrics_sum_finalize
func raftmetrics_sum_finalize(info, states, output unsafe.Pointer, count, offset C.uint64_t) {
	finalizeSums(info, sumStates(states, count), mapping.Vector{Ptr: output}, int(offset), (*sumState).sum)
}

//export raftmetrics_avg_finalize
func raftmetrics_avg_finalize(info, states, output unsafe.Pointer, count, offset C.uint64_t) {
	finalizeSums(info, sumStates(states, count), mapping.Vector{Ptr: output}, int(offset), (*sumState).avg)
}

// finalizeSums writes the result of each state to a vector, from the row offset on.
func finalizeSums(
	info unsafe.Pointer, states []*sumState, to mapping.Vector, offset int, result func(*sumState) (float64, error),
) {
	values := unsafe.Slice((*float64)(mapping.VectorGetData(to)), offset+len(states))
	for i, state := range states {
		if state.count == 0 {
			setNull(to, offset+i)
			continue
		}
		value, err := result(state)
		if err != nil {
			message := append([]byte(err.Error()), 0)
			C.duckdb_aggregate_function_set_error(info, (*C.char)(unsafe.Pointer(&message[0])))
			return
		}
		values[offset+i] = value
	}
}
