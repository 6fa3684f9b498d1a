package duck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// aggregateFunction is GET /aggregate as a table.
const aggregateFunction = "aggregate"

// aggregateTable is the table function behind aggregate(). Its argument is a row of alternating names and values,
// since DuckDB wants to know all named parameters in advance, and those for tags have any name. A second
// argument numbers the calls.
const aggregateTable = "aggregate_table"

// The columns that aggregate() has with windows, besides columnTime.
const (
	columnWindowEnd  = "window_end"
	columnPartial    = "partial"
	columnLocalStart = "local_start" // only if the statement names it
)

// columnParameters are the comma-separated parameters of GET /aggregate whose values name columns.
var columnParameters = setOf("agg group_by")

// replaceAggregateCalls turns the calls of aggregate() into those of aggregateTable. It returns the tree of the
// statement to run, and sets its SQL.
func (r *run) replaceAggregateCalls(parsed node) (node, error) {
	items := tableCalls(parsed, aggregateFunction)
	if len(items) == 0 {
		return parsed, nil
	}
	if err := r.keepNames(parsed, func(n node) bool { return n.text(keyType) == typeTableFunction }); err != nil {
		return nil, err
	}
	r.localStarts = namesLocalStart(parsed)
	for i, item := range items {
		call := item.child(keyFunction)
		arguments := nodes(call.list(keyChildren))
		sql, err := aggregateCall(arguments, i)
		if err != nil {
			return nil, at(fault.From(err), item.text(position))
		}
		replacement, err := r.substitute(sql, arguments)
		if err != nil {
			return nil, err
		}
		call.replaceWith(replacement)
		name := aggregateFunction
		if len(items) > 1 { // DuckDB rejects a join of two tables with one name.
			name += "_" + strconv.Itoa(i+1)
		}
		item[keyAlias] = cmp.Or(item.text(keyAlias), name)
	}
	return r.replace(parsed)
}

// namesLocalStart reports whether a statement refers to columnLocalStart, and not to a column of its own with that name.
func namesLocalStart(parsed node) bool {
	defines := func(n node) bool {
		return (sameName(n.text(keyAlias), columnLocalStart) && !namesColumn(n, columnLocalStart)) ||
			listsName(n, keyColumnNameAlias, columnLocalStart) || listsName(n, keyAliases, columnLocalStart)
	}
	return namesColumn(parsed, columnLocalStart) && len(parsed.find(defines)) == 0
}

var errAggregateUsage = fault.New(fault.Invalid, CodeInvalid, "aggregate() takes a metric and then named arguments, "+
	"as in aggregate('cpu_usage', agg := 'max', every := '1h')")

// aggregateCall returns the call of aggregateTable for the arguments of aggregate(), which it has as $1, $2 and so on.
func aggregateCall(arguments []node, number int) (sql string, err error) {
	if len(arguments) == 0 {
		return "", errAggregateUsage
	}
	pairs := make([]string, len(arguments))
	for i, argument := range arguments {
		name := argument.text(keyAlias)
		switch {
		case name == "" && i > 0:
			return "", errAggregateUsage
		case columnParameters[foldCase(name)] && len(argument.find(isParameter)) > 0:
			return "", fault.Newf(fault.Invalid, CodeInvalid,
				"%s names columns of aggregate(), so it cannot be a parameter; write it into the statement", name)
		}
		pairs[i] = quoteString(cmp.Or(name, "metric")) + ", $" + strconv.Itoa(i+1)
	}
	return aggregateTable + "(row(" + strings.Join(pairs, ", ") + "), " + strconv.Itoa(number) + ")", nil
}

// bindAggregate has the nodes compute a call of aggregate(), and caches the result.
func (r *run) bindAggregate(arguments []mapping.Value) (*table, error) {
	parameters, err := r.aggregateParameters(arguments[0])
	if err != nil {
		return nil, err
	}
	query := parameters.Encode()
	if t := r.aggregates[query]; t != nil {
		return t, nil
	}
	response, err := r.do(wire.Request{
		AggregateTable: &wire.AggregateTable{
			Query: query, Now: r.now, OnlyColumns: r.format == statement.Schema, LocalStarts: r.localStarts,
		},
		BytesMax: r.heldBytesLeft.Load(),
	})
	if err != nil {
		return nil, err
	}
	r.hold(response.Series)
	for _, warning := range response.Warnings {
		r.warn(warning)
	}
	t := heldTable(r.aggregateColumns(response.Layout), response.Series)
	t.kind, t.zone = aggregateFunction, parameters.Get("timezone")
	r.aggregates[query] = t
	r.steps = append(r.steps, aggregateStep(query, t.rows))
	return t, nil
}

// aggregateColumns returns the columns of aggregate(), whose series wire.AggregateTable describes.
func (r *run) aggregateColumns(layout wire.Layout) []column {
	var window, values []column
	for i, f := range layout.Aggregations {
		c := column{name: f.String(), kind: mapping.TypeDouble, measure: i + 1, nanIsNull: true}
		if f.IsCount() {
			c = column{name: f.String(), kind: mapping.TypeBigInt, measure: i + 1}
		}
		values = append(values, c)
	}
	if layout.HasWindows {
		window = []column{
			{name: columnTime, kind: mapping.TypeTimestamp},
			{name: columnWindowEnd, kind: mapping.TypeTimestamp, measure: len(layout.Aggregations) + 1},
		}
		values = append(values, column{name: columnPartial, kind: mapping.TypeBoolean})
	}
	// Tags called time and value have the same names as in their metric's table.
	tags := tagColumns(layout.GroupBy, slices.Concat(columnsOf(nil), window, values))
	isTaken := slices.ContainsFunc(tags, func(c column) bool { return sameName(c.name, columnLocalStart) })
	if r.localStarts && layout.HasWindows && !isTaken {
		values = append(values,
			column{name: columnLocalStart, kind: mapping.TypeTimestamp, measure: len(layout.Aggregations) + 2})
	}
	return slices.Concat(window, tags, values)
}
