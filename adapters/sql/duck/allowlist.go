package duck

import (
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/fault"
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
	position string
	exported bool // returns an aggregate's state instead of its value
}

// calls returns the function calls in a subtree. kind is the kind of n itself.
func calls(n node, kind string) (found []call) {
	if name := n.text(keyFunctionName); name != "" {
		exported, _ := n["export_state"].(bool)
		found = append(found, call{listEntry{kind, strings.ToLower(name)}, n.text(position), exported})
	}
	for _, part := range slices.Sorted(maps.Keys(n)) { // sorted, so that the same call is rejected each time
		below := kindValue
		if part == keyFunction && n.text(keyType) == typeTableFunction {
			below = kindTable
		}
		eachIn(n[part], func(child node) { found = append(found, calls(child, below)...) })
	}
	return found
}

const typeTableFunction = "TABLE_FUNCTION"

// rejectCalls returns an error if the statement uses a function that functions.txt does not allow. It also prepares the
// calls that take a table name.
func (i *instance) rejectCalls(parsed node) error {
	for _, c := range calls(parsed, kindValue) {
		reason, known := policy()[c.listEntry]
		switch {
		case c.exported:
			reason = "EXPORT_STATE shows DuckDB's own data in memory, not values"
		case !known && !isMacro(c.name) && c.name != aggregateFunction && i.hasFunction(c.listEntry):
			reason = "it is new in DuckDB and has not been reviewed yet"
		}
		if reason != "" {
			return at(fault.Newf(fault.Invalid, CodeInvalid, "statements may not use the function %s: %s",
				c.name, reason), c.position)
		}
	}
	if without := nameTables(parsed); len(without) > 0 {
		return at(fault.Newf(fault.Invalid, CodeInvalid,
			"%s needs the name of a table first, of letters, digits and _; use WITH to give other tables such a name",
			without[0].text(keyFunctionName)), without[0].text(position))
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
		quoteString(f.name) +
		") AND function_type " + types + " ('table', 'table_macro')")
	return some || err != nil
}

// nameTables adds a table node to calls of histogram and histogram_values, which read a table by name, so that it
// counts as one of the statement's tables. It returns the calls that have no plain table name.
func nameTables(n node) (without []node) {
	if function := n.child(keyFunction); n.text(keyType) == typeTableFunction &&
		isHistogram(function.text(keyFunctionName)) {
		var table node
		for place, argument := range nodes(function.list(keyChildren)) {
			if strings.EqualFold(argument.text(keyAlias), "source") || place == 0 && argument.text(keyAlias) == "" {
				table = argument
			}
		}
		path := table.list(keyColumnNames)
		if len(path) != 1 || !plainName.MatchString(fmt.Sprint(path[0])) {
			return []node{function}
		}
		n["source"] = map[string]any{keyType: typeTable, keyTableName: path[0], position: table[position]}
	}
	n.each(func(child node) { without = append(without, nameTables(child)...) })
	return without
}

func isHistogram(name string) bool { return name == "histogram" || name == "histogram_values" }

var plainName = regexp.MustCompile(`^\w+$`)

// unknownTables returns the tables in n that are not metrics, common table expressions or views that functions.txt
// allows. DuckDB would look for files with such names. own holds the names from the WITH clauses that enclose n.
func unknownTables(n node, metrics map[string][]column, own []string) (unknown []node) {
	for _, clause := range nodes(n.child(keyCTEMap).list(keyMap)) { // each sees those before it
		unknown = append(unknown, unknownTables(clause.child(keyValue), metrics, own)...)
		own = append(slices.Clip(own), clause.text(keyKey))
	}
	if name := n.text(keyCTEName); name != "" { // a recursive CTE reads itself
		own = append(slices.Clip(own), name)
	}
	if name := n.text(keyTableName); n.text(keyType) == typeTable {
		_, isMetric := metrics[name]
		rejection, isView := policy()[listEntry{kindView, strings.ToLower(name)}]
		isOwn := slices.ContainsFunc(own, func(o string) bool { return strings.EqualFold(o, name) })
		if !isMetric && !isOwn && (!isView || rejection != "") {
			unknown = append(unknown, n)
		}
	}
	for _, part := range slices.Sorted(maps.Keys(n)) {
		if part != keyCTEMap {
			eachIn(n[part], func(child node) { unknown = append(unknown, unknownTables(child, metrics, own)...) })
		}
	}
	return unknown
}
