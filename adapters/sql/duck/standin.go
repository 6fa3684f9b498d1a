package duck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// DuckDB serializes no plan that has a table function of the C API, so plans read a stand-in for each table: repeat_row,
// which can have any columns, and gives the optimizer neither statistics nor a place for filters. The view of a metric
// is its stand-in until the last plan is made. Macros hide the other table functions during each plan.

// standInRows plus its index in tableSet.standIns is the number of rows of a stand-in, by which it is found in a plan.
const standInRows = uncountedRows + 1

var standInTypes = map[mapping.Type]string{
	mapping.TypeTimestamp: "TIMESTAMP", mapping.TypeTimestampTZ: "TIMESTAMPTZ", mapping.TypeDouble: "DOUBLE",
	mapping.TypeVarchar: "VARCHAR", mapping.TypeBigInt: "BIGINT", mapping.TypeBoolean: "BOOLEAN",
}

// standInFor returns an item of a FROM clause that has the columns of a table.
func (ts *tableSet) standInFor(t *table) string {
	ts.standIns = tree.AppendNew(ts.standIns, t)
	return fmt.Sprintf("repeat_row(%s, num_rows := %d) t(%s)",
		tree.Joined(t.columns, func(c column) string { return "NULL::" + standInTypes[ts.kindOf(c)] }),
		standInRows+slices.Index(ts.standIns, t),
		tree.Joined(t.columns, func(c column) string { return tree.QuoteName(c.name) }))
}

// kindOf returns the type that a column of a table has in the statement.
func (ts *tableSet) kindOf(c column) mapping.Type {
	if c.kind == mapping.TypeTimestamp && ts.instants && c.name != columnLocalStart {
		return mapping.TypeTimestampTZ
	}
	return c.kind
}

// admitNanoseconds makes time a TIMESTAMP in a statement of PostgreSQL's dialect that needs that.
func (ts *tableSet) admitNanoseconds() error {
	if !ts.postgres.NeedsPlainTimestamps() {
		return nil
	}
	ts.instants = false
	return ts.defineViews(ts.standInFor)
}

// tableOf returns the table that an operator of a plan reads. It has no kind unless it is one of ours.
func (ts *tableSet) tableOf(op *tree.Operator) *table {
	if t := tree.ItemAt(ts.standIns, op.Rows-standInRows); t != nil && op.Function == "repeat_row" {
		return t
	}
	return &table{}
}

// defineViews makes the view of each metric read a table function, or its stand-in.
func (ts *tableSet) defineViews(source func(*table) string) error {
	var statements []string
	for name, t := range ts.views {
		statements = append(statements, viewSQL(name, source(t)))
	}
	if len(statements) == 0 {
		return nil
	}
	return ts.db.create(strings.Join(statements, "; "))
}

// recordCall notes the table that a call has returned. Arguments of any type have no text that is certain to equal
// DuckDB's, so the others must tell calls apart.
func (ts *tableSet) recordCall(f *tableFunction, arguments []mapping.Value, t *table) {
	var texts []string
	for i, argument := range arguments {
		if f.parameters[i] != mapping.TypeAny {
			texts = append(texts, mapping.GetVarchar(argument))
		}
	}
	if ts.calls[f] == nil {
		ts.calls[f] = map[string]*table{}
	}
	ts.calls[f][strings.Join(texts, "|")] = t
}

// hideTableFunctions makes the calls of table functions in the statement return their stand-ins, until restore is
// called.
func (ts *tableSet) hideTableFunctions() (restore func() error, err error) {
	if len(ts.numbered)+len(ts.results)+len(ts.aggregates) > 0 {
		_, _ = ts.describe(ts.stmt.SQL()) // binds the calls; if the statement is invalid, so is its plan
	}
	if len(ts.calls) == 0 {
		return func() error { return nil }, nil
	}
	var create, drop strings.Builder
	for f, tables := range ts.calls {
		create.WriteString("CREATE TEMP MACRO " + f.name + ts.standInMacro(f, tables) + ";")
		drop.WriteString("DROP MACRO TABLE temp." + f.name + ";")
	}
	return func() error { return ts.db.exec(drop.String()) }, ts.db.exec(create.String())
}

// standInMacro returns the parameters and the body of the macro that hides a table function.
func (ts *tableSet) standInMacro(f *tableFunction, tables map[string]*table) string {
	var parameters, keys, cases []string
	for i, kind := range f.parameters {
		parameters = append(parameters, fmt.Sprint("_argument", i))
		if kind != mapping.TypeAny {
			keys = append(keys, parameters[i])
		}
	}
	var from string
	for _, key := range slices.Sorted(maps.Keys(tables)) {
		from = ts.standInFor(tables[key])
		cases = append(cases, "WHEN "+tree.QuoteString(key)+" THEN "+tree.QuoteString("FROM "+from))
	}
	if len(tables) > 1 {
		from = "query(CASE concat_ws('|', " + strings.Join(keys, ", ") + ") " + strings.Join(cases, " ") + " END)"
	}
	return "(" + strings.Join(parameters, ", ") + ") AS TABLE FROM " + from
}
