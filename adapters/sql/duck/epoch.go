package duck

/*
#include <stdint.h>

void raftmetrics_epoch_ms(void *, void *, void *);
*/
import "C"

import (
	"errors"
	"math"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// unitsPerMillisecond has the types for which epoch_ms is replaced.
var unitsPerMillisecond = map[mapping.Type]int64{
	mapping.TypeTimestamp:   tree.Millisecond,
	mapping.TypeTimestampTZ: tree.Millisecond,
	mapping.TypeTime:        tree.Millisecond,
	mapping.TypeTimestampNS: 1000 * tree.Millisecond,
}

// registerEpochMS makes epoch_ms truncate. DuckDB's rounds, which moves 23:59:59.9995 into the next day.
func (i *instance) registerEpochMS() error {
	result := mapping.CreateLogicalType(mapping.TypeBigInt)
	defer mapping.DestroyLogicalType(&result)
	for kind := range unitsPerMillisecond {
		f, argument := mapping.CreateScalarFunction(), mapping.CreateLogicalType(kind)
		mapping.ScalarFunctionSetName(f, "epoch_ms")
		mapping.ScalarFunctionAddParameter(f, argument)
		mapping.ScalarFunctionSetReturnType(f, result)
		mapping.ScalarFunctionSetFunction(f, C.raftmetrics_epoch_ms)
		state := mapping.RegisterScalarFunction(i.conn, f)
		mapping.DestroyLogicalType(&argument)
		mapping.DestroyScalarFunction(&f)
		if state == mapping.StateError {
			return errors.New("register epoch_ms")
		}
	}
	return nil
}

//export raftmetrics_epoch_ms
func raftmetrics_epoch_ms(_, input, output unsafe.Pointer) {
	chunk, to := mapping.DataChunk{Ptr: input}, mapping.Vector{Ptr: output}
	from, rows := mapping.DataChunkGetVector(chunk, 0), mapping.DataChunkGetSize(chunk)
	kind := mapping.VectorGetColumnType(from)
	defer mapping.DestroyLogicalType(&kind)
	units := unitsPerMillisecond[mapping.GetTypeId(kind)]
	times := flatVector{data: mapping.VectorGetData(from), validity: mapping.VectorGetValidity(from), width: 8}
	results := unsafe.Slice((*int64)(mapping.VectorGetData(to)), rows)
	for row, at := range unsafe.Slice((*int64)(times.data), rows) {
		if times.at(row) == nil || at == math.MaxInt64 || at == -math.MaxInt64 { // or infinite
			setNull(to, row)
		} else {
			results[row] = at / units
		}
	}
}
