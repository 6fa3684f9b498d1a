package duck

/*
#include <stdint.h>
#include <stdlib.h>

// DuckDB's functions for Arrow. Its Go binding has them under a build tag only, and streaming results not at all. All
// handles are pointers.
int duckdb_execute_prepared_streaming(void *statement, void *result);
void duckdb_connection_get_arrow_options(void *connection, void **options);
void duckdb_destroy_arrow_options(void **options);
void *duckdb_to_arrow_schema(void *options, void **types, char **names, uint64_t columns, void *schema);
void *duckdb_data_chunk_to_arrow(void *options, void *chunk, void *array);
*/
import "C"

import (
	"errors"
	"io"
	"os"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/cdata"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// writeArrow writes the result of a statement that parse accepted to a file, as an Arrow IPC stream. It holds one data
// chunk at a time.
func (i *instance) writeArrow(text, output string) error {
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if mapping.Prepare(i.conn, text, &prepared) == mapping.StateError {
		return engineError(text, mapping.PrepareError(prepared))
	}
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	if C.duckdb_execute_prepared_streaming(prepared.Ptr, unsafe.Pointer(&result)) != C.int(mapping.StateSuccess) {
		return engineError(text, mapping.ResultError(&result))
	}
	file, err := os.OpenFile(output, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(i.writeBatches(text, &result, file), file.Close())
}

// writeBatches writes a record batch for each data chunk of a result.
func (i *instance) writeBatches(text string, result *mapping.Result, to io.Writer) error {
	var options unsafe.Pointer
	C.duckdb_connection_get_arrow_options(i.conn.Ptr, &options)
	defer C.duckdb_destroy_arrow_options(&options)
	schema, err := arrowSchema(options, result)
	if err != nil {
		return err
	}
	w := ipc.NewWriter(to, ipc.WithSchema(schema))
	for {
		chunk := mapping.FetchChunk(*result)
		if chunk.Ptr == nil {
			break
		}
		err := writeBatch(w, options, schema, chunk)
		mapping.DestroyDataChunk(&chunk)
		if err != nil {
			return err
		}
	}
	if message := mapping.ResultError(result); message != "" {
		return engineError(text, message) // no end-of-stream marker, so readers see the truncation
	}
	return w.Close()
}

// arrowSchema returns the columns of a result.
func arrowSchema(options unsafe.Pointer, result *mapping.Result) (*arrow.Schema, error) {
	count := mapping.ColumnCount(result)
	types, names, taken := make([]unsafe.Pointer, count), make([]*C.char, count), map[string]bool{}
	for c := range count {
		kind := mapping.ColumnLogicalType(result, c)
		defer mapping.DestroyLogicalType(&kind)
		name := mapping.ColumnName(result, c)
		if taken[name] {
			return nil, errDuplicateColumns
		}
		taken[name] = true
		types[c], names[c] = kind.Ptr, C.CString(name)
		defer C.free(unsafe.Pointer(names[c]))
	}
	var schema cdata.CArrowSchema
	if err := arrowError(C.duckdb_to_arrow_schema(options, &types[0], &names[0], C.uint64_t(count),
		unsafe.Pointer(&schema))); err != nil {
		return nil, err
	}
	return cdata.ImportCArrowSchema(&schema)
}

func writeBatch(w *ipc.Writer, options unsafe.Pointer, schema *arrow.Schema, chunk mapping.DataChunk) error {
	var array cdata.CArrowArray
	if err := arrowError(C.duckdb_data_chunk_to_arrow(options, chunk.Ptr, unsafe.Pointer(&array))); err != nil {
		return err
	}
	batch, err := cdata.ImportCRecordBatchWithSchema(&array, schema)
	if err != nil {
		return err
	}
	defer batch.Release()
	return w.Write(batch)
}

// arrowError returns DuckDB's error for a conversion, if any, and frees it.
func arrowError(report unsafe.Pointer) error {
	data := mapping.ErrorData{Ptr: report}
	defer mapping.DestroyErrorData(&data)
	if report == nil || !mapping.ErrorDataHasError(data) {
		return nil
	}
	return fault.New(fault.Invalid, CodeInvalid,
		"the result cannot be represented in Arrow: "+mapping.ErrorDataMessage(data))
}
