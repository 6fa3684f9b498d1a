package duck

/*
#include <stdint.h>
#include <stdlib.h>

// DuckDB's functions for Arrow, which its Go binding has under a build tag only. All handles are pointers.
void duckdb_connection_get_arrow_options(void *connection, void **options);
void duckdb_destroy_arrow_options(void **options);
void *duckdb_to_arrow_schema(void *options, void **types, char **names, uint64_t columns, void *schema);
void *duckdb_data_chunk_to_arrow(void *options, void *chunk, void *array);
*/
import "C"

import (
	"io"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/cdata"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// writeArrow writes a result as an Arrow IPC stream, with a record batch for each data chunk.
func (i *instance) writeArrow(result *streamedResult, to io.Writer) error {
	var options unsafe.Pointer
	C.duckdb_connection_get_arrow_options(i.conn.Ptr, &options)
	defer C.duckdb_destroy_arrow_options(&options)
	schema, err := arrowSchema(options, result.Result)
	if err != nil {
		return err
	}
	w := ipc.NewWriter(to, ipc.WithSchema(schema))
	err = result.each(func(chunk mapping.DataChunk) error { return writeBatch(w, options, schema, chunk) })
	if err != nil {
		return err // no end-of-stream marker, so readers see the truncation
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
	imported, err := cdata.ImportCArrowSchema(&schema)
	if err != nil {
		return nil, err
	}
	fields := imported.Fields()
	for c := range fields {
		fields[c].Type = withUnnamedRows(fields[c].Type, mapping.LogicalType{Ptr: types[c]})
	}
	return arrow.NewSchema(fields, new(imported.Metadata())), nil
}

// withUnnamedRows removes the names that DuckDB gives to the fields of a row such as (1, 2), whose type is kind.
func withUnnamedRows(t arrow.DataType, kind mapping.LogicalType) arrow.DataType {
	convert := func(field arrow.Field, part mapping.LogicalType) arrow.Field {
		defer mapping.DestroyLogicalType(&part)
		field.Type = withUnnamedRows(field.Type, part)
		return field
	}
	switch t := t.(type) {
	case *arrow.MapType:
		return arrow.MapOf(t.KeyType(), convert(t.ItemField(), mapping.MapTypeValueType(kind)).Type)
	case *arrow.ListType:
		return arrow.ListOfField(convert(t.ElemField(), mapping.ListTypeChildType(kind)))
	case *arrow.FixedSizeListType:
		return arrow.FixedSizeListOfField(t.Len(), convert(t.ElemField(), mapping.ArrayTypeChildType(kind)))
	case *arrow.StructType:
		if mapping.GetTypeId(kind) != mapping.TypeStruct {
			return t
		}
		fields := t.Fields()
		for i := range fields {
			fields[i] = convert(fields[i], mapping.StructTypeChildType(kind, mapping.IdxT(i)))
			fields[i].Name = mapping.StructTypeChildName(kind, mapping.IdxT(i))
		}
		return arrow.StructOf(fields...)
	}
	return t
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
	return tree.Invalid("the result cannot be represented in Arrow: " + mapping.ErrorDataMessage(data))
}
