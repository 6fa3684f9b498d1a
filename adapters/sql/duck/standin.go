package duck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"
)

// DuckDB serializes no plan that has a table function of the C API, so plans read a stand-in for each table: repeat_row,
// which can have any columns, and gives the optimizer neither statistics nor a place for filters. The view of a metric
// is its stand-in until the last plan is made. Macros hide the other table functions during each plan.

// standInRows plus its index in run.standIns is the number of rows of a stand-in, by which it is found in a plan.
const standInRows = uncountedRows + 1

var standInTypes = map[mapping.Type]string{
	mapping.TypeTimestamp: "TIMESTAMP", mapping.TypeTimestampTZ: "TIMESTAMPTZ", mapping.TypeDouble: "DOUBLE",
	mapping.TypeVarchar: "VARCHAR", mapping.TypeBigInt: "BIGINT", mapping.TypeBoolean: "BOOLEAN",
}

// standInFor returns an item of a FROM clause that has the columns of a table.
func (r *run) standInFor(t *table) string {
	r.standIns = appendNew(r.standIns, t)
	return fmt.Sprintf("repeat_row(%s, num_rows := %d) t(%s)",
		joined(t.columns, func(c column) string { return "NULL::" + standInTypes[r.kindOf(c)] }),
		standInRows+slices.Index(r.standIns, t),
		joined(t.columns, func(c column) string { return quoteName(c.name) }))
}

// kindOf returns the type that a column of a table has in the statement.
func (r *run) kindOf(c column) mapping.Type {
	if c.kind == mapping.TypeTimestamp && r.instants && c.name != columnLocalStart {
		return mapping.TypeTimestampTZ
	}
	return c.kind
}

// tableKey is the key under which an operator of a plan has the table that it reads.
const tableKey = "table"

// readStandIn gives an operator that reads a stand-in its table.
func (r *run) readStandIn(op node) {
	index := op.item("named_parameters", 0).child(keyValue).number(keyValue) - standInRows
	if op.text(keyName) == "repeat_row" && index >= 0 && index < len(r.standIns) {
		op[tableKey] = r.standIns[index]
	}
}

// tableOf returns the table that an operator of a plan reads. It has no kind unless it is one of ours.
func tableOf(op node) *table {
	if t, is := op[tableKey].(*table); is {
		return t
	}
	return &table{}
}

// defineViews makes the view of each metric read a table function, or its stand-in.
func (r *run) defineViews(source func(*table) string) error {
	var statements []string
	for name, t := range r.tables {
		statements = append(statements, viewSQL(name, source(t)))
	}
	if len(statements) == 0 {
		return nil
	}
	return r.db.create(strings.Join(statements, "; "))
}

// recordCall notes the table that a call has returned. Arguments of any type have no text that is certain to equal
// DuckDB's, so the others must tell calls apart.
func (r *run) recordCall(f *tableFunction, arguments []mapping.Value, t *table) {
	var texts []string
	for i, argument := range arguments {
		if f.parameters[i] != mapping.TypeAny {
			texts = append(texts, mapping.GetVarchar(argument))
		}
	}
	if r.calls[f] == nil {
		r.calls[f] = map[string]*table{}
	}
	r.calls[f][strings.Join(texts, "|")] = t
}

// hideTableFunctions makes the calls of table functions in r.sql return their stand-ins, until restore is called.
func (r *run) hideTableFunctions() (restore func() error, err error) {
	if len(r.numbered)+len(r.results)+len(r.aggregates) > 0 {
		_, _ = r.describe(r.sql) // binds the calls; if the statement is invalid, so is its plan
	}
	if len(r.calls) == 0 {
		return func() error { return nil }, nil
	}
	var create, drop strings.Builder
	for f, tables := range r.calls {
		create.WriteString("CREATE TEMP MACRO " + f.name + r.standInMacro(f, tables) + ";")
		drop.WriteString("DROP MACRO TABLE temp." + f.name + ";")
	}
	return func() error { return r.db.exec(drop.String()) }, r.db.exec(create.String())
}

// standInMacro returns the parameters and the body of the macro that hides a table function.
func (r *run) standInMacro(f *tableFunction, tables map[string]*table) string {
	var parameters, keys, cases []string
	for i, kind := range f.parameters {
		parameters = append(parameters, fmt.Sprint("_argument", i))
		if kind != mapping.TypeAny {
			keys = append(keys, parameters[i])
		}
	}
	var from string
	for _, key := range slices.Sorted(maps.Keys(tables)) {
		from = r.standInFor(tables[key])
		cases = append(cases, "WHEN "+quoteString(key)+" THEN "+quoteString("FROM "+from))
	}
	if len(tables) > 1 {
		from = "query(CASE concat_ws('|', " + strings.Join(keys, ", ") + ") " + strings.Join(cases, " ") + " END)"
	}
	return "(" + strings.Join(parameters, ", ") + ") AS TABLE FROM " + from
}

// formatMacros implement to_char, and have these parameters.
var formatMacros = map[string]string{"pg_format_time": "t, minutes, f", "pg_format_number": "t, f"}

// formatStandIns returns the statements that hide formatMacros from a plan, and that restore them. Their nested lambdas
// make a plan cost more than the rest of a small statement. The stand-in fails, so DuckDB cannot fold it into a wrong
// constant. A statement that formats a constant keeps them, since its value may bound a time. So does one with
// TRY, which would fold the failure into NULL.
func (r *run) formatStandIns(parsed node) (hide, restore string) {
	needsThem := func(n node) bool {
		return (bucketName(n) == "to_char" && !n.has(typeColumn)) || n.text(keyType) == "OPERATOR_TRY"
	}
	var create, drop strings.Builder
	for name, parameters := range formatMacros {
		if r.macros[name] && !parsed.contains(needsThem) {
			create.WriteString(
				"CREATE TEMP MACRO " + name + "(" + parameters + ") AS (chr(1) || t || f)::BOOLEAN::TEXT;",
			)
			drop.WriteString("DROP MACRO temp." + name + ";")
		}
	}
	return create.String(), drop.String()
}
