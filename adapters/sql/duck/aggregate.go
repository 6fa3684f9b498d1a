package duck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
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

// The columns that aggregate() has with windows, besides tree.ColumnTime.
const (
	columnWindowEnd  = "window_end"
	columnPartial    = "partial"
	columnLocalStart = "local_start" // only if the statement names it
)

// columnParameters are the comma-separated parameters of GET /aggregate whose values name columns.
var columnParameters = tree.SetOf("agg group_by")

// replaceAggregateCalls turns the calls of aggregate() into those of aggregateTable.
func (ts *tableSet) replaceAggregateCalls() error {
	parsed := ts.stmt.Root
	items := tree.TableCalls(parsed, aggregateFunction)
	if len(items) == 0 {
		return nil
	}
	if err := ts.stmt.KeepNames(parsed, tree.OfKind(tree.KindTableFunction)); err != nil {
		return err
	}
	ts.localStarts = namesLocalStart(parsed)
	for i, item := range items {
		call := item.TableCall()
		arguments := call.Args()
		sql, err := aggregateCall(arguments, i)
		if err != nil {
			return tree.At(fault.From(err), item.Position())
		}
		if err := ts.stmt.ReplaceExpression(call, sql, arguments...); err != nil {
			return err
		}
		name := aggregateFunction
		if len(items) > 1 { // DuckDB rejects a join of two tables with one name.
			name += "_" + strconv.Itoa(i+1)
		}
		item.SetAlias(cmp.Or(item.Alias(), name))
	}
	return ts.stmt.Replace(parsed)
}

// namesLocalStart reports whether a statement refers to columnLocalStart, and not to a column of its own with that name.
func namesLocalStart(parsed *tree.Node) bool {
	defines := func(n *tree.Node) bool {
		return (tree.SameName(n.Alias(), columnLocalStart) && !tree.NamesColumn(n, columnLocalStart)) ||
			tree.HasName(n.ColumnAliases(), columnLocalStart)
	}
	return tree.NamesColumn(parsed, columnLocalStart) && !parsed.Contains(defines)
}

var errAggregateUsage = tree.Invalid("aggregate() takes a metric and then named arguments, " +
	"as in aggregate('cpu_usage', agg := 'max', every := '1h')")

// aggregateCall returns the call of aggregateTable for the arguments of aggregate(), which it has as $1, $2 and so on.
func aggregateCall(arguments []*tree.Node, number int) (sql string, err error) {
	if len(arguments) == 0 {
		return "", errAggregateUsage
	}
	pairs := make([]string, len(arguments))
	for i, argument := range arguments {
		name := argument.Alias()
		switch {
		case name == "" && i > 0:
			return "", errAggregateUsage
		case columnParameters[tree.FoldCase(name)] && argument.Contains(tree.IsParameter):
			return "", tree.Invalidf(
				"%s names columns of aggregate(), so it cannot be a parameter; write it into the statement", name)
		}
		pairs[i] = tree.QuoteString(cmp.Or(name, "metric")) + ", $" + strconv.Itoa(i+1)
	}
	return aggregateTable + "(row(" + strings.Join(pairs, ", ") + "), " + strconv.Itoa(number) + ")", nil
}

// bindAggregate has the nodes compute a call of aggregate(), and caches the result.
func (ts *tableSet) bindAggregate(arguments []mapping.Value) (*table, error) {
	parameters, err := ts.aggregateParameters(arguments[0])
	if err != nil {
		return nil, err
	}
	query := parameters.Encode()
	if t := ts.aggregates[query]; t != nil {
		return t, nil
	}
	response, err := ts.link.do(wire.Request{
		AggregateTable: &wire.AggregateTable{
			Query:       query,
			Now:         ts.start.Now,
			OnlyColumns: ts.start.Format == statement.Schema,
			LocalStarts: ts.localStarts,
		},
		BytesMax: ts.link.heldBytesLeft.Load(),
	})
	if err != nil {
		return nil, err
	}
	ts.link.hold(response.Series)
	for _, warning := range response.Warnings {
		ts.notices.warn(warning)
	}
	t := heldTable(ts.aggregateColumns(response.Layout), response.Series)
	t.kind, t.zone = aggregateFunction, parameters.Get("timezone")
	ts.aggregates[query] = t
	ts.steps = append(ts.steps, aggregateStep(query, t.rows))
	return t, nil
}

// aggregateColumns returns the columns of aggregate(), whose series wire.AggregateTable describes.
func (ts *tableSet) aggregateColumns(layout wire.Layout) []column {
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
			{name: tree.ColumnTime, kind: mapping.TypeTimestamp},
			{name: columnWindowEnd, kind: mapping.TypeTimestamp, measure: len(layout.Aggregations) + 1},
		}
		values = append(values, column{name: columnPartial, kind: mapping.TypeBoolean})
	}
	// Tags called time and value have the same names as in their metric's table.
	tags := tagColumns(layout.GroupBy, slices.Concat(columnsOf(nil), window, values))
	isTaken := slices.ContainsFunc(tags, func(c column) bool { return tree.SameName(c.name, columnLocalStart) })
	if ts.localStarts && layout.HasWindows && !isTaken {
		values = append(values,
			column{name: columnLocalStart, kind: mapping.TypeTimestamp, measure: len(layout.Aggregations) + 2})
	}
	return slices.Concat(window, tags, values)
}
