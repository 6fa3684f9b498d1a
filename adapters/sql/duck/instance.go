// Package duck runs SQL statements in a dedicated DuckDB instance, over tables backed by samples. The instance has
// no access to files, the network or settings.
//
// Open returns a Database, and Database.Run takes a statement through the list of passes in run.go.
//
// Use it in a separate process, as package process does: DuckDB does not account for all of its memory, and some
// functions do not stop when they are interrupted. DESIGN.md has the reasons.
package duck

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// Options bound an instance.
type Options struct {
	MemoryBytesMax int64  // of the data that DuckDB accounts for
	BorrowBytesMax int64  // that it may use in addition
	Threads        int    // worker threads
	Output         string // the file that receives the result, such as /dev/stdout
}

// HeldBytesMax bounds the partials, results of aggregate() and promql(), and small tables that a statement holds from
// its start to its end, in addition to the memory of DuckDB.
func HeldBytesMax(memoryBytesMax int64) int64 { return memoryBytesMax / 2 }

// clocks maps DuckDB's functions for the current time to their types.
var clocks = map[string]string{
	"now": "TIMESTAMPTZ", "get_current_timestamp": "TIMESTAMPTZ", "current_timestamp": "TIMESTAMPTZ",
	"transaction_timestamp": "TIMESTAMPTZ",
	"today":                 "DATE", "current_date": "DATE",
}

// mayReadClock matches the names of clocks, and of the macros that call them.
var mayReadClock = regexp.MustCompile(
	`(?i)now|today|current_|(transaction|clock|statement)_|localtime|\bage\b|yesterday|tomorrow|ago|promql|pg_\w+_time`)

// setClock makes all clock functions return the same time, both when samples are selected and when the statement runs.
// Macros take precedence over functions of the same name.
func (i *instance) setClock(sql string, now time.Time) error {
	if !mayReadClock.MatchString(sql) {
		return nil
	}
	text := tree.QuoteString(now.UTC().Format("2006-01-02 15:04:05.999999+00"))
	onlyNow := !mayReadClock.MatchString(strings.ReplaceAll(sql, "now()", ""))
	for name, of := range clocks {
		if onlyNow && name != "now" {
			continue
		}
		if err := i.create(
			"CREATE MACRO " + tree.QuoteName(name) + "() AS CAST(CAST(" + text + " AS TIMESTAMPTZ) AS " + of +
				")",
		); err != nil {
			return err
		}
	}
	return nil
}

// config returns the options with which an instance opens. Nothing is written to disk: without a temporary directory a
// statement that needs more memory fails.
func (o Options) config() map[string]string {
	return map[string]string{
		"threads":                       "1", // until startWorkers
		"async_threads":                 "0", // for files, by default four for each CPU
		"storage_compatibility_version": tree.Format,
		"memory_limit":                  strconv.FormatInt(o.MemoryBytesMax+o.BorrowBytesMax, 10) + "B",
		"temp_directory":                "",
		"autoinstall_known_extensions":  "false",
		"autoload_known_extensions":     "false",
		"allow_community_extensions":    "false",
	}
}

// settings returns the statements that set the remaining options, which need an open instance or a certain order.
func (o Options) settings() []string {
	var dialect []string
	for name, value := range dialectSettings {
		dialect = append(dialect, "SET GLOBAL "+name+" = "+value)
	}
	return append(dialect,
		"SET GLOBAL TimeZone = 'UTC'",
		"SET GLOBAL errors_as_json = true",
		"SET GLOBAL delim_join_as_cte = false", // planner.go and lineage.go read correlated subqueries as joins
		"SET allow_extension_repositories = 'forbidden'",
		"SET allow_persistent_secrets = false",
		"SET allowed_paths = ["+tree.QuoteString(o.Output)+"]",
		"SET enable_external_access = false",
		"SET allowed_configs = ['threads', 'default_null_order', 'disabled_optimizers', 'TimeZone', "+
			"'max_streaming_buffer_size']",
		"SET lock_configuration = true",
	)
}

// instance is a DuckDB database with one connection.
type instance struct {
	db     mapping.Database
	conn   mapping.Connection
	parser parser
	trees  *tree.Parser // which uses parser
	undo   []string     // see change
}

func open(o Options) (*instance, error) {
	var config mapping.Config
	defer mapping.DestroyConfig(&config)
	if mapping.CreateConfig(&config) == mapping.StateError {
		return nil, errors.New("no configuration object")
	}
	for name, value := range o.config() {
		if mapping.SetConfig(config, name, value) == mapping.StateError {
			return nil, errors.New("configure duckdb: " + name)
		}
	}
	i := &instance{}
	i.trees = tree.NewParser(&i.parser, argumentHint)
	var message string
	if mapping.OpenExt("", &i.db, config, &message) == mapping.StateError {
		return nil, errors.New("open duckdb: " + message)
	}
	if err := i.reconnect(); err != nil {
		i.close()
		return nil, err
	}
	for _, setting := range o.settings() {
		if err := i.exec(setting); err != nil {
			i.close()
			return nil, err
		}
	}
	if err := errors.Join(i.registerTimeCasts(), i.registerSums(), i.registerMath(), i.registerEpochMS(),
		i.parser.open(i.db)); err != nil {
		i.close()
		return nil, err
	}
	return i, nil
}

func (i *instance) close() {
	i.parser.close()
	mapping.Disconnect(&i.conn)
	mapping.Close(&i.db)
}

// exec runs a statement and ignores its rows.
func (i *instance) exec(sql string) error {
	_, _, err := i.query(sql)
	return err
}

// query runs a statement and returns the string in the last column of its first row, if there is one.
func (i *instance) query(sql string) (text string, some bool, err error) {
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	if mapping.Query(i.conn, sql, &result) == mapping.StateError {
		return "", false, engineError(sql, mapping.ResultError(&result))
	}
	text, some = lastString(&result)
	return text, some, nil
}

// lastString returns the string in the last column of the first row of a result, if there is one.
func lastString(result *mapping.Result) (text string, some bool) {
	chunk := mapping.FetchChunk(*result)
	if chunk.Ptr == nil {
		return "", false
	}
	defer mapping.DestroyDataChunk(&chunk)
	last := mapping.ColumnCount(result) - 1
	vector := mapping.DataChunkGetVector(chunk, last)
	if mapping.ColumnType(result, last) != mapping.TypeVarchar || mapping.DataChunkGetSize(chunk) == 0 {
		return "", false
	}
	if valid := mapping.VectorGetValidity(vector); valid != nil && !mapping.ValidityRowIsValid(valid, 0) {
		return "", false
	}
	return strings.Clone(mapping.StringTData((*mapping.StringT)(mapping.VectorGetData(vector)))), true
}

// describe returns the columns of a statement's result, without running it.
func (i *instance) describe(sql string) (columns []column, err error) {
	var prepared mapping.PreparedStatement
	defer mapping.DestroyPrepare(&prepared)
	if mapping.Prepare(i.conn, sql, &prepared) == mapping.StateError {
		return nil, engineError(sql, mapping.PrepareError(prepared))
	}
	for c := range mapping.PreparedStatementColumnCount(prepared) {
		kind := mapping.PreparedStatementColumnLogicalType(prepared, c)
		columns = append(columns, column{
			name: mapping.PreparedStatementColumnName(prepared, c), kind: mapping.GetTypeId(kind),
		})
		mapping.DestroyLogicalType(&kind)
	}
	return columns, nil
}
