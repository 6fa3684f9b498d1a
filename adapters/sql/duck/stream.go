package duck

/*
#include <stdint.h>

// DuckDB's Go binding has no streaming results.
int32_t duckdb_execute_prepared_streaming(void *statement, void *result);
*/
import "C"

import (
	"errors"
	"io"
	"os"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// streamedResult is a result that DuckDB computes while it is read.
type streamedResult struct {
	*mapping.Result
	sql string
}

// stream starts a statement, and has write encode its result to the output.
func (d *Database) stream(sql string, write func(*streamedResult, io.Writer) error) error {
	// By default DuckDB computes 10 MiB ahead of the reader.
	if err := d.exec("SET max_streaming_buffer_size = '1MB'"); err != nil {
		return err
	}
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if mapping.Prepare(d.conn, sql, &prepared) == mapping.StateError {
		return engineError(sql, mapping.PrepareError(prepared))
	}
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	if C.duckdb_execute_prepared_streaming(prepared.Ptr, unsafe.Pointer(&result)) != C.int32_t(mapping.StateSuccess) {
		return engineError(sql, mapping.ResultError(&result))
	}
	file, err := os.OpenFile(d.options.Output, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(&streamedResult{Result: &result, sql: sql}, file), file.Close())
}

// each passes one data chunk at a time to use, and returns its first error or that of the statement.
func (r *streamedResult) each(use func(mapping.DataChunk) error) error {
	for {
		chunk := mapping.FetchChunk(*r.Result)
		if chunk.Ptr == nil {
			break
		}
		err := use(chunk)
		mapping.DestroyDataChunk(&chunk)
		if err != nil {
			return err
		}
	}
	if message := mapping.ResultError(r.Result); message != "" {
		return engineError(r.sql, message)
	}
	return nil
}
