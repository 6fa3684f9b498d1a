package tree

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// Names of the columns that every table has.
const (
	ColumnTime  = "time"
	ColumnValue = "value"
)

// Column is a column of a metric.
type Column struct {
	Name string
	Tag  string // the key of its tag, if it has one
}

// SchemaPublic is PostgreSQL's default schema, which tools write before table names. It has the same metrics as main.
const SchemaPublic = "public"

// InMetricSchema reports whether a table's qualifier, if any, leads to the metrics. DuckDB's parser takes the database
// of memory.cpu for a schema.
func InMetricSchema(table *Node) bool {
	schema := table.SchemaName()
	return schema == "" || SameName(schema, "main") || SameName(schema, SchemaPublic) || SameName(schema, "memory")
}

// AliasOf returns the name by which a query refers to an item of its FROM clause.
func AliasOf(table *Node) string { return cmp.Or(table.Alias(), table.TableName()) }

var errTooManyTables = Invalidf("the statement names more than %d tables", statement.TablesMax)

// TableNames returns the sorted names of all tables in a statement. Some may come from its own WITH clauses.
func TableNames(parsed *Node) (names []string, err error) {
	names = mapped(parsed.Find(OfKind(KindTable)), (*Node).TableName)
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > statement.TablesMax {
		return nil, errTooManyTables
	}
	for i, name := range names {
		for _, other := range names[:i] {
			if strings.EqualFold(name, other) {
				return nil, Invalidf(
					"%q and %q differ only in case, which SQL does not distinguish; use one of them in a statement",
					other, name)
			}
		}
	}
	return names, nil
}

// WithNames returns the names that the WITH clauses of a statement define, in lower case. They may hide tables.
func WithNames(parsed *Node) map[string]bool {
	names := map[string]bool{}
	parsed.Walk(func(n *Node) {
		for _, clause := range n.CTEs() {
			names[strings.ToLower(clause.Name)] = true
		}
	})
	return names
}

// TableCalls returns the items of FROM clauses that call a function.
func TableCalls(parsed *Node, name string) []*Node {
	return parsed.Find(func(n *Node) bool {
		return SameName(n.TableCall().FunctionName(), name)
	})
}

// NameTables adds a table node to calls of histogram and histogram_values, which read a table by name, so that it
// counts as one of the statement's tables. It returns the calls that have no plain table name.
func NameTables(n *Node) (without []*Node) {
	if function := n.TableCall(); IsHistogram(function.FunctionName()) {
		var table *Node
		for place, argument := range function.Args() {
			if strings.EqualFold(argument.Alias(), "source") || place == 0 && argument.Alias() == "" {
				table = argument
			}
		}
		path := table.Path()
		if len(path) != 1 || !plainName.MatchString(path[0]) {
			return []*Node{function}
		}
		source := new(decoder).node("", object{"type": string(KindTable), "table_name": path[0], "schema_name": ""})
		source.position = table.position
		As[TableFunction](n).Source = source
	}
	n.Each(func(child *Node) { without = append(without, NameTables(child)...) })
	return without
}

// IsHistogram reports whether a table function reads a table by its name.
func IsHistogram(name string) bool { return name == "histogram" || name == "histogram_values" }

var plainName = regexp.MustCompile(`^\w+$`)

// columnPath returns the names of a column reference. If they begin with the qualified name of table, as in
// public.cpu.value, it omits the qualifier.
func columnPath(reference, table *Node) []string {
	path := reference.Path()
	qualified := []string{Peek[Table](table).Catalog, table.SchemaName(), table.TableName()}
	if len(path) < 3 || len(path) > len(qualified)+1 || table.Alias() != "" {
		return path
	}
	for i, name := range qualified[len(qualified)+1-len(path):] {
		if !SameName(name, path[i]) {
			return path
		}
	}
	return path[len(path)-2:]
}

// UnqualifyColumns prepares the column references in query for the replacement of table by something without a schema.
func UnqualifyColumns(query, table *Node) {
	for _, reference := range query.Find(OfKind(KindColumn)) {
		As[ColumnRef](reference).Path = columnPath(reference, table)
	}
}

// OwnColumn returns the name of the column of table that an expression may refer to, or "".
func OwnColumn(n, table *Node) string {
	path := columnPath(n, table)
	if len(path) == 1 || (len(path) == 2 && SameName(path[0], AliasOf(table))) {
		return n.ColumnName()
	}
	return ""
}
