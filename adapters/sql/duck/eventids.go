package duck

import (
	"slices"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// idColumn has the samples' event IDs.
var idColumn = column{name: metric.EventIDColumn, kind: mapping.TypeVarchar}

// withIDs adds idColumn to the columns of a metric if the statement names it, so that it changes no other SELECT *.
// A tag keeps the name.
func withIDs(columns []column, parsed *tree.Node) []column {
	isID := func(c column) bool { return tree.SameName(c.name, idColumn.name) }
	if !tree.NamesColumn(parsed, idColumn.name) || slices.ContainsFunc(columns, isID) {
		return columns
	}
	return append(columns, idColumn)
}

// idsOf returns, for each column of a series, the ID of each finite value.
func idsOf(columns []rawdata.Column) [][]metric.EventID {
	ids := make([][]metric.EventID, len(columns))
	var reader metric.EventIDReader
	for i, c := range columns {
		for _, value := range c.Values() {
			if id, _ := reader.Read(value); metric.IsFinite(value) {
				ids[i] = append(ids[i], id)
			}
		}
	}
	return ids
}

func fillIDs(to mapping.Vector, pieces []piece) {
	row := 0
	for _, p := range pieces {
		for _, id := range p.series.IDs[p.column][p.lo:p.hi] {
			if id.IsZero() {
				setNull(to, row)
			} else {
				mapping.VectorAssignStringElement(to, mapping.IdxT(row), id.String())
			}
			row++
		}
	}
}
