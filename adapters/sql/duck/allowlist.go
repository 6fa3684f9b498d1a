package duck

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pgdialect"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

//go:embed functions.txt
var functionsText string

// The kinds of entries in functions.txt.
const (
	kindTable = "functions in FROM"
	kindValue = "functions"
	kindView  = "views"
)

// listEntry is an entry of functions.txt, in lower case because DuckDB ignores case.
type listEntry struct{ kind, name string }

// policy maps each entry of functions.txt to the reason why statements may not use it, or to "" if they may.
var policy = sync.OnceValue(func() map[listEntry]string {
	found := map[listEntry]string{}
	var kind, rejection string
	for line := range strings.Lines(functionsText) {
		switch {
		case strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, " "):
			for name := range strings.FieldsSeq(line) {
				found[listEntry{kind, strings.ToLower(name)}] = rejection
			}
		default:
			kind, rejection, _ = strings.Cut(strings.TrimSpace(line), ", ")
			rejection = strings.TrimPrefix(strings.TrimPrefix(rejection, "allowed"), "rejected: ")
		}
	}
	return found
})

// call is a use of a function in a statement.
type call struct {
	listEntry
	position tree.Position
	exported bool // returns an aggregate's state instead of its value
}

// calls returns the function calls in a subtree. kind is the kind of n itself.
func calls(n *tree.Node, kind string) (found []call) {
	if name := n.FunctionName(); name != "" {
		exported := tree.As[tree.Call](n).ExportsState
		found = append(found, call{listEntry{kind, strings.ToLower(name)}, n.Position(), exported})
	}
	n.Each(func(child *tree.Node) {
		below := kindValue
		if child == n.TableCall() {
			below = kindTable
		}
		found = append(found, calls(child, below)...)
	})
	return found
}

// rejectCalls returns an error if the statement uses a function that functions.txt does not allow. It also prepares the
// calls that take a table name.
func (i *instance) rejectCalls(parsed *tree.Node) error {
	for _, c := range calls(parsed, kindValue) {
		reason, known := policy()[c.listEntry]
		switch {
		case c.exported:
			reason = "EXPORT_STATE shows DuckDB's own data in memory, not values"
		case !known && !pgdialect.IsMacro(c.name) && c.name != aggregateFunction && i.hasFunction(c.listEntry):
			reason = "it is new in DuckDB and has not been reviewed yet"
		}
		if reason != "" {
			return tree.At(tree.Invalidf("statements may not use the function %s: %s",
				c.name, reason), c.position)
		}
	}
	if without := tree.NameTables(parsed); len(without) > 0 {
		return tree.At(tree.Invalidf(
			"%s needs the name of a table first, of letters, digits and _; use WITH to give other tables such a name",
			without[0].FunctionName()), without[0].Position())
	}
	return nil
}

// hasFunction reports whether DuckDB knows a function. If not, DuckDB itself reports the error and suggests a name.
func (i *instance) hasFunction(f listEntry) bool {
	types := "NOT IN"
	if f.kind == kindTable {
		types = "IN"
	}
	_, some, err := i.query("SELECT function_name FROM duckdb_functions() WHERE lower(function_name) = lower(" +
		tree.QuoteString(f.name) +
		") AND function_type " + types + " ('table', 'table_macro')")
	return some || err != nil
}

// unknownTables returns the tables in n that are not metrics, common table expressions or views that functions.txt
// allows. DuckDB would look for files with such names. own holds the names from the WITH clauses that enclose n.
func unknownTables(n *tree.Node, metrics map[string][]column, own []string) (unknown []*tree.Node) {
	for _, clause := range n.CTEs() { // each sees those before it
		unknown = append(unknown, unknownTables(clause.Definition, metrics, own)...)
		own = append(slices.Clip(own), clause.Name)
	}
	if name := tree.Peek[tree.RecursiveCTE](n).Name; name != "" { // a recursive CTE reads itself
		own = append(slices.Clip(own), name)
	}
	if name := n.TableName(); n.Kind() == tree.KindTable {
		_, isMetric := metrics[name]
		rejection, isView := policy()[listEntry{kindView, strings.ToLower(name)}]
		isOwn := slices.ContainsFunc(own, func(o string) bool { return strings.EqualFold(o, name) })
		if !isMetric && !isOwn && (!isView || rejection != "") {
			unknown = append(unknown, n)
		}
	}
	with := tree.Peek[tree.Query](n).With
	n.Each(func(child *tree.Node) {
		if child != with {
			unknown = append(unknown, unknownTables(child, metrics, own)...)
		}
	})
	return unknown
}
