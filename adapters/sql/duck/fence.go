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

// The kinds of things that functions.txt lists.
const (
	kindTable = "functions in FROM"
	kindValue = "functions"
	kindView  = "views"
)

// listed is an entry of functions.txt, in small letters: DuckDB ignores the case.
type listed struct{ kind, name string }

// judged has what functions.txt lists, and why statements may not use it: "" if they may.
var judged = sync.OnceValue(func() map[listed]string {
	found := map[listed]string{}
	var kind, rejection string
	for line := range strings.Lines(functionsText) {
		switch {
		case strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, " "):
			for name := range strings.FieldsSeq(line) {
				found[listed{kind, strings.ToLower(name)}] = rejection
			}
		default:
			kind, rejection, _ = strings.Cut(strings.TrimSpace(line), ", ")
			rejection = strings.TrimPrefix(strings.TrimPrefix(rejection, "allowed"), "refused: ")
		}
	}
	return found
})

// call is a use of a function in a statement.
type call struct {
	listed
	position string
	exported bool // the state of an aggregate instead of its value
}

// calls returns the functions that a part of a statement and all below it use, as kind.
func calls(n node, kind string) (found []call) {
	if name := n.text("function_name"); name != "" {
		exported, _ := n["export_state"].(bool)
		found = append(found, call{listed{kind, strings.ToLower(name)}, n.text(position), exported})
	}
	for _, part := range slices.Sorted(maps.Keys(n)) { // so that the same one is refused each time
		below := kindValue
		if part == "function" && n.text("type") == typeTableFunction {
			below = kindTable
		}
		eachIn(n[part], func(child node) { found = append(found, calls(child, below)...) })
	}
	return found
}

const typeTableFunction = "TABLE_FUNCTION"

// rejectCalls returns an error if the statement uses a function that functions.txt does not allow, and prepares those that
// take the name of a table.
func (i *instance) rejectCalls(parsed node) error {
	for _, c := range calls(parsed, kindValue) {
		why, known := judged()[c.listed]
		switch {
		case c.exported:
			why = "EXPORT_STATE shows DuckDB's own data in memory, not values"
		case !known && i.has(c.listed):
			why = "it is new in DuckDB, and nobody has judged it yet"
		}
		if why != "" {
			return at(fault.Newf(fault.Invalid, CodeInvalid, "statements may not use the function %s: %s", c.name, why), c.position)
		}
	}
	if without := nameTables(parsed); len(without) > 0 {
		return at(fault.Newf(fault.Invalid, CodeInvalid, "%s needs the name of a table first, of letters, digits and _; WITH gives one to others",
			without[0].text("function_name")), without[0].text(position))
	}
	return nil
}

// has reports whether DuckDB knows a function. If not, it says itself what is wrong, and which name may be meant.
func (i *instance) has(f listed) bool {
	types := "NOT IN"
	if f.kind == kindTable {
		types = "IN"
	}
	_, some, err := i.query("SELECT function_name FROM duckdb_functions() WHERE lower(function_name) = lower(" + quoteText(f.name) +
		") AND function_type " + types + " ('table', 'table_macro')")
	return some || err != nil
}

// nameTables gives the calls of histogram and histogram_values a part for the table that they read by its name, so that it
// counts as one of the statement's tables. It returns the calls that have no plain name there.
func nameTables(n node) (without []node) {
	if function := n.child("function"); n.text("type") == typeTableFunction && isHistogram(function.text("function_name")) {
		var table node
		for place, argument := range nodes(function.list("children")) {
			if strings.EqualFold(argument.text("alias"), "source") || place == 0 && argument.text("alias") == "" {
				table = argument
			}
		}
		path := table.list("column_names")
		if len(path) != 1 || !plainName.MatchString(fmt.Sprint(path[0])) {
			return []node{function}
		}
		n["source"] = map[string]any{"type": typeTable, "table_name": path[0], position: table[position]}
	}
	n.each(func(child node) { without = append(without, nameTables(child)...) })
	return without
}

func isHistogram(name string) bool { return name == "histogram" || name == "histogram_values" }

var plainName = regexp.MustCompile(`^\w+$`)

// unknownTables returns the tables in n that are neither metrics, nor the statement's own from a WITH clause, nor views that
// functions.txt allows: DuckDB would look for files of such names. own are the names from WITH clauses around n.
func unknownTables(n node, metrics map[string][]column, own []string) (unknown []node) {
	for _, clause := range nodes(n.child("cte_map").list("map")) { // each sees those before it
		unknown = append(unknown, unknownTables(clause.child("value"), metrics, own)...)
		own = append(slices.Clip(own), clause.text("key"))
	}
	if name := n.text("cte_name"); name != "" { // reads itself, by WITH RECURSIVE
		own = append(slices.Clip(own), name)
	}
	if name := n.text("table_name"); n.text("type") == typeTable {
		_, isMetric := metrics[name]
		rejection, isView := judged()[listed{kindView, strings.ToLower(name)}]
		isOwn := slices.ContainsFunc(own, func(o string) bool { return strings.EqualFold(o, name) })
		if !isMetric && !isOwn && (!isView || rejection != "") {
			unknown = append(unknown, n)
		}
	}
	for _, part := range slices.Sorted(maps.Keys(n)) {
		if part != "cte_map" {
			eachIn(n[part], func(child node) { unknown = append(unknown, unknownTables(child, metrics, own)...) })
		}
	}
	return unknown
}
