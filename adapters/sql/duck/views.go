package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// tableSet has the tables of a statement: views of its metrics, and what table functions return.
type tableSet struct {
	*execution
	instants bool // the column time is a TIMESTAMPTZ

	columns  map[string][]column                  // of the metrics that the statement names
	views    map[string]*table                    // their samples, by the name of the view
	numbered []*table                             // see callFor
	standIns []*table                             // see standInFor
	calls    map[*tableFunction]map[string]*table // see recordCall

	results     map[statement.PromQL]*table
	labels      []string          // the names of columns in a statement that calls promql()
	aggregates  map[string]*table // the results of aggregate(), by query string
	localStarts bool              // they have columnLocalStart
	steps       []step            // what the nodes computed, for EXPLAIN

	maySearch bool // for the newest samples
	searches  []pushdown.Search
	streams   bool // the plan neither joins, groups nor sorts
}

func newTableSet(e *execution, maySearch bool) *tableSet {
	return &tableSet{
		execution: e, maySearch: maySearch, columns: map[string][]column{}, views: map[string]*table{},
		calls: map[*tableFunction]map[string]*table{}, results: map[statement.PromQL]*table{},
		aggregates: map[string]*table{},
	}
}

// viewSQL returns the statement that makes an item of a FROM clause available under a name.
func viewSQL(name, item string) string {
	return "CREATE OR REPLACE VIEW " + tree.QuoteName(name) + " AS FROM " + item
}

// createViews makes an item of a FROM clause available under the name of its metric, in the schemas that a statement
// uses.
func (i *instance) createViews(parsed *tree.Node, name, item string) error {
	sql := viewSQL(name, item)
	isPublic := func(n *tree.Node) bool { return tree.SameName(n.SchemaName(), tree.SchemaPublic) }
	if parsed.Contains(isPublic) {
		sql += fmt.Sprintf("; CREATE SCHEMA IF NOT EXISTS %s; CREATE VIEW %[1]s.%s AS FROM memory.main.%[2]s",
			tree.SchemaPublic, tree.QuoteName(name))
	}
	return i.create(sql)
}

// makeTables creates a view for each metric that the statement names.
func (ts *tableSet) makeTables() error {
	parsed := ts.stmt.Root
	names, err := tree.TableNames(parsed)
	if err != nil || len(names) == 0 {
		return err
	}
	if err := ts.describeMetrics(names, parsed); err != nil {
		return err
	}
	if unknown := unknownTables(parsed, ts.columns, nil); len(unknown) > 0 {
		return ts.unknownTable(unknown[0])
	}
	for _, name := range names {
		if ts.columns[name] == nil {
			continue
		}
		if err := ts.makeTable(parsed, name, name); err != nil {
			return err
		}
	}
	return nil
}

// describeMetrics adds to ts.columns those of the metrics among names, as a statement sees them.
func (ts *tableSet) describeMetrics(names []string, parsed *tree.Node) error {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return ts.columns[name] != nil })
	if len(names) == 0 {
		return nil
	}
	known, err := ts.link.requestColumns(wire.Request{Columns: names})
	if err != nil {
		return err
	}
	referenced := referencedNames(parsed)
	for n, name := range names {
		if known.Tables[n].Exists {
			ts.columns[name] = withIDs(ts.columnsFor(name, known.Tables[n].TagKeys, referenced), parsed)
		}
	}
	return nil
}

// uncountedRows is the assumed size of a metric. DuckDB would sort all rows of a small table for a large LIMIT.
const uncountedRows = 1 << 30

func (ts *tableSet) makeTable(parsed *tree.Node, view, metric string) error {
	t := &table{
		kind:    kindSamples,
		columns: ts.columns[metric],
		rows:    uncountedRows,
		samples: pushdown.Table{Metric: metric, Columns: namesOf(ts.columns[metric]), Selected: pushdown.Everything},
	}
	if err := ts.db.createViews(parsed, view, ts.standInFor(t)); err != nil {
		return err
	}
	ts.views[view] = t
	return nil
}

func (ts *tableSet) isMetric(n *tree.Node) bool {
	return n.Kind() == tree.KindTable && ts.views[n.TableName()] != nil
}

// unknownTable returns the error for a table that is neither a metric nor in the catalog.
func (ts *tableSet) unknownTable(table *tree.Node) error {
	name := table.TableName()
	schema := table.SchemaName()
	inCatalog := tree.SameName(schema, "information_schema") || (schema == "" && strings.HasPrefix(name, "pg_"))
	if ts.postgres == nil || !inCatalog {
		return noMetric(name, table.Position())
	}
	return tree.At(fault.Newf(fault.NotFound, "metric_not_found",
		"relation %q does not exist: it is neither a metric nor in the supported part of PostgreSQL's catalog", name),
		table.Position())
}
