package duck

import (
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// execution is what all passes of a statement share.
type execution struct {
	db              *Database
	link            *link
	start           wire.Start
	explainKeywords string             // see cutExplain
	zone            string             // of the session
	postgres        *pgdialect.Dialect // nil in DuckDB's dialect

	stmt       *tree.Statement
	parameters []statement.Parameter // as they were bound
	arrays     *pgdialect.Arrays
	notices    notices
	described  map[string][]column // the columns of valid statements, by their SQL
}

// describe returns the columns of a statement's result, without running it.
func (e *execution) describe(sql string) (columns []column, err error) {
	if e.described[sql] == nil {
		e.described[sql], err = e.db.describe(sql)
	}
	return slices.Clone(e.described[sql]), err
}

// resultColumns describes the statement. An error has the client's position.
func (e *execution) resultColumns() ([]column, error) {
	columns, err := e.describe(e.stmt.SQL())
	return columns, e.stmt.ClientError(err, "")
}

var errColumnsChanged = errors.New("the rewritten statement has other columns")

// adopt makes a rewritten statement the one that runs, if its result has the columns that the client expects.
func (e *execution) adopt(parsed *tree.Node, want []column) error {
	rendered, err := e.stmt.Render(parsed)
	if err != nil {
		return err
	}
	got, err := e.describe(rendered.SQL)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(got, want, func(a, b column) bool { return a.kind == b.kind }) {
		return errColumnsChanged
	}
	return e.stmt.Adopt(rendered, restoredNames(got, want))
}

// restoredNames returns the names of want if got has others. DuckDB formats some expressions differently in names than
// in SQL.
func restoredNames(got, want []column) (names []string) {
	if !slices.EqualFunc(got, want, func(a, b column) bool { return a.name == b.name }) {
		for _, c := range want {
			names = append(names, c.name)
		}
	}
	return names
}
