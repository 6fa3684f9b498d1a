package engine

/*
void raftmetrics_classify(void *, void *, void *); // Exported below.
*/
import "C"

import (
	"runtime/cgo"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// Classifier is a parameter of Conn.Stream through which a statement calls Go: classify($1, text) is a BIGINT. The text
// must not be NULL. Calls are concurrent if the instance has several threads.
type Classifier interface {
	// Classify returns the same number for equal strings, and must not keep them. An error fails the statement.
	Classify(text string) (int64, error)
}

func (c *Conn) registerClassify() error {
	bigint := mapping.CreateLogicalType(mapping.TypeBigInt)
	defer mapping.DestroyLogicalType(&bigint)
	varchar := mapping.CreateLogicalType(mapping.TypeVarchar)
	defer mapping.DestroyLogicalType(&varchar)
	f := mapping.CreateScalarFunction()
	defer mapping.DestroyScalarFunction(&f)
	mapping.ScalarFunctionSetName(f, "classify")
	mapping.ScalarFunctionAddParameter(f, bigint)
	mapping.ScalarFunctionAddParameter(f, varchar)
	mapping.ScalarFunctionSetReturnType(f, bigint)
	mapping.ScalarFunctionSetVolatile(f) // so that the optimizer does not copy the call into the scan
	mapping.ScalarFunctionSetFunction(f, C.raftmetrics_classify)
	if mapping.RegisterScalarFunction(c.conn, f) == mapping.StateError {
		return newError(mapping.ErrorTypeInvalid, "cannot register classify")
	}
	return nil
}

//export raftmetrics_classify
func raftmetrics_classify(info, input, output unsafe.Pointer) {
	in := DataChunk{chunk: mapping.DataChunk{Ptr: input}}
	in.rows = int(mapping.DataChunkGetSize(in.chunk))
	out := unsafe.Slice((*int64)(mapping.VectorGetData(mapping.Vector{Ptr: output})), in.rows)
	if err := panics.Catch(func() error { return classify(in, out) }); err != nil {
		mapping.ScalarFunctionSetError(mapping.FunctionInfo{Ptr: info}, err.Error())
	}
}

// classify calls the classifier once for each run of equal strings.
func classify(in DataChunk, out []int64) (err error) {
	if in.rows == 0 {
		return nil
	}
	classifier, _ := cgo.Handle(in.Int64s(0)[0]).Value().(Classifier)
	texts := in.Blobs(1)
	for i := range texts {
		if i > 0 && texts[i].Text() == texts[i-1].Text() {
			out[i] = out[i-1]
		} else if out[i], err = classifier.Classify(texts[i].Text()); err != nil {
			return err
		}
	}
	return nil
}
