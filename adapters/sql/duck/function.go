package duck

/*
#include <stdint.h>
#include <stdlib.h>

void raftmetrics_scan_bind(void *);
void raftmetrics_scan_init(void *);
void raftmetrics_scan_next(void *, void *);
void raftmetrics_scan_drop(void *);

static void *keep_handle(uintptr_t handle) {
	uintptr_t *kept = malloc(sizeof handle);
	*kept = handle;
	return kept;
}
*/
import "C"

import (
	"errors"
	"fmt"
	"runtime/cgo"
	"unsafe"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// tableFunction is a function in FROM whose rows come from Go.
type tableFunction struct {
	db         *Database
	name       string
	parameters []mapping.Type
	// bind returns the table for the arguments of a call. DuckDB binds a call several times.
	bind func(ts *tableSet, arguments []mapping.Value) (*table, error)
}

// A function such as samples_2 returns the table of the current statement whose index is its argument. EXPLAIN shows only
// its name, which has the kind of the table and its position. Later tables share the name of position namesMax.
const (
	kindSamples = "samples"
	kindPromQL  = "promql"
	namesMax    = 8
)

var tableKinds = []string{kindSamples, "partials", "metrics", "steps"}

func functionName(kind string, index int) string {
	return fmt.Sprint(kind, "_", min(index+1, namesMax))
}

// defineTableFunctions registers all table functions. DuckDB cannot drop them, so none belongs to one statement.
func (d *Database) defineTableFunctions() error {
	number := []mapping.Type{mapping.TypeInteger}
	promQL := []mapping.Type{mapping.TypeVarchar, mapping.TypeTimestamp, mapping.TypeTimestamp, mapping.TypeInterval}
	for _, kind := range tableKinds {
		for index := range namesMax {
			function := &tableFunction{db: d, parameters: number, bind: (*tableSet).bindNumbered}
			if err := d.define(functionName(kind, index), function); err != nil {
				return err
			}
		}
	}
	anyRow := []mapping.Type{mapping.TypeAny, mapping.TypeInteger}
	return errors.Join(
		d.define(aggregateTable, &tableFunction{db: d, parameters: anyRow, bind: (*tableSet).bindAggregate}),
		d.define("promql_instant", &tableFunction{db: d, parameters: promQL[:2], bind: (*tableSet).bindPromQL}),
		d.define("promql_range", &tableFunction{db: d, parameters: promQL, bind: (*tableSet).bindPromQL}),
	)
}

// callFor returns a call of a table function that returns t. kind is one of tableKinds.
func (ts *tableSet) callFor(kind string, t *table) string {
	index := len(ts.numbered)
	ts.numbered = append(ts.numbered, t)
	return fmt.Sprintf("%s(%d)", functionName(kind, index), index)
}

// bindNumbered gets only the numbers of callFor, since clients may not call its functions.
func (ts *tableSet) bindNumbered(arguments []mapping.Value) (*table, error) {
	return ts.numbered[mapping.GetInt32(arguments[0])], nil
}

// register creates a table macro without parameters that returns t, and returns its name.
func (ts *tableSet) register(kind string, t *table) (name string, err error) {
	name = fmt.Sprintf("%s_table_%d", kind, len(ts.numbered))
	return name, ts.db.create("CREATE MACRO " + name + "() AS TABLE FROM " + ts.callFor(kind, t))
}

// define registers a table function with DuckDB.
func (d *Database) define(name string, function *tableFunction) error {
	function.name = name
	f := mapping.CreateTableFunction()
	defer mapping.DestroyTableFunction(&f)
	mapping.TableFunctionSetName(f, name)
	for _, parameter := range function.parameters {
		kind := mapping.CreateLogicalType(parameter)
		mapping.TableFunctionAddParameter(f, kind)
		mapping.DestroyLogicalType(&kind)
	}
	mapping.TableFunctionSetExtraInfo(f, newHandle(function), C.raftmetrics_scan_drop)
	mapping.TableFunctionSetBind(f, C.raftmetrics_scan_bind)
	mapping.TableFunctionSetInit(f, C.raftmetrics_scan_init)
	mapping.TableFunctionSetFunction(f, C.raftmetrics_scan_next)
	mapping.TableFunctionSupportsProjectionPushdown(f, true)
	if mapping.RegisterTableFunction(d.conn, f) == mapping.StateError {
		return errors.New("register a table function")
	}
	return nil
}

// newHandle returns a pointer to value that C may retain. raftmetrics_scan_drop frees it.
func newHandle(value any) unsafe.Pointer { return C.keep_handle(C.uintptr_t(cgo.NewHandle(value))) }

func handleValue[T any](pointer unsafe.Pointer) T {
	value, _ := cgo.Handle(*(*C.uintptr_t)(pointer)).Value().(T)
	return value
}

//export raftmetrics_scan_drop
func raftmetrics_scan_drop(pointer unsafe.Pointer) {
	if s := handleValue[*scan](pointer); s != nil {
		s.close()
	}
	cgo.Handle(*(*C.uintptr_t)(pointer)).Delete()
	C.free(pointer)
}

//export raftmetrics_scan_bind
func raftmetrics_scan_bind(pointer unsafe.Pointer) {
	info := mapping.BindInfo{Ptr: pointer}
	f := handleValue[*tableFunction](mapping.BindGetExtraInfo(info))
	arguments := make([]mapping.Value, len(f.parameters))
	for i := range arguments {
		arguments[i] = mapping.BindGetParameter(info, mapping.IdxT(i))
		defer mapping.DestroyValue(&arguments[i])
	}
	t, err := f.bind(f.db.current, arguments)
	if err != nil {
		mapping.BindSetError(info, f.db.current.link.fail(err))
		return
	}
	f.db.current.recordCall(f, arguments, t)
	for _, c := range t.columns {
		kind := mapping.CreateLogicalType(f.db.current.kindOf(c))
		mapping.BindAddResultColumn(info, c.name, kind)
		mapping.DestroyLogicalType(&kind)
	}
	if t.rows > 0 {
		mapping.BindSetCardinality(info, mapping.IdxT(t.rows), false)
	}
	mapping.BindSetBindData(info, newHandle(t), C.raftmetrics_scan_drop)
}

//export raftmetrics_scan_init
func raftmetrics_scan_init(pointer unsafe.Pointer) {
	info := mapping.InitInfo{Ptr: pointer}
	ts := handleValue[*tableFunction](mapping.InitGetExtraInfo(info)).db.current
	s := newScan(ts.link, handleValue[*table](mapping.InitGetBindData(info)))
	for i := range mapping.InitGetColumnCount(info) {
		s.columns = append(s.columns, int(mapping.InitGetColumnIndex(info, i))) // -1 for the row number
	}
	mapping.InitSetInitData(info, newHandle(s), C.raftmetrics_scan_drop)
	// Each thread has its own hash tables for grouping, which cost more than a second thread saves on few rows.
	threads := int64(ts.db.options.Threads)
	if s.table.held.Load() != nil {
		threads = min(threads, 1+s.table.rows/rowsPerThread)
	}
	mapping.InitSetMaxThreads(info, mapping.IdxT(threads))
}

const rowsPerThread = 1 << 20

//export raftmetrics_scan_next
func raftmetrics_scan_next(pointer, output unsafe.Pointer) {
	info, chunk := mapping.FunctionInfo{Ptr: pointer}, mapping.DataChunk{Ptr: output}
	s := handleValue[*scan](mapping.FunctionGetInitData(info))
	pieces, rows, err := s.next(int(mapping.VectorSize()))
	if err != nil {
		mapping.FunctionSetError(info, s.link.fail(err))
		return
	}
	for i, column := range s.columns {
		if rows > 0 && column >= 0 && column < len(s.table.columns) {
			s.table.columns[column].fill(mapping.DataChunkGetVector(chunk, mapping.IdxT(i)), pieces, rows)
		}
	}
	mapping.DataChunkSetSize(chunk, mapping.IdxT(rows))
}
