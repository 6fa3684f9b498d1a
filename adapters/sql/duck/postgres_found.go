package duck

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Where an outer join finds no row, PostgreSQL's whole row is NULL. DuckDB's is a struct of NULLs, like that of a row
// that was found and has only NULLs. A witness tells them apart, see postgres_witness.go.

// countedInstead is the key under which count(o.*) has the SQL of its new argument.
const countedInstead = "counted_instead"

var takesRow = setOf("count array_agg json_agg to_json row_to_json")

// rowSource is an item of a FROM clause other than a join.
type rowSource struct {
	item     node
	query    node // the SELECT that has it
	optional bool // an outer join may find no row in it
	grouped  bool // the current expression sees its groups instead of its rows
}

// rowScope has the sources that an expression can refer to, the innermost last.
type rowScope struct {
	sources []rowSource
	own     int // the index of the first source of the innermost SELECT
}

func (s rowScope) with(sources []rowSource) rowScope {
	return rowScope{sources: slices.Concat(s.sources, sources), own: s.own}
}

// seeingGroups returns the scope after or before the innermost SELECT has formed its groups.
func (s rowScope) seeingGroups(grouped bool) rowScope {
	s.sources = slices.Clone(s.sources)
	for i := s.own; i < len(s.sources); i++ {
		s.sources[i].grouped = grouped
	}
	return s
}

// find returns the innermost source with a name, which is the zero value if there is none.
func (s rowScope) find(name string) (source rowSource, isOwn bool) {
	for i, candidate := range slices.Backward(s.sources) {
		if name != "" && sameName(aliasOf(candidate.item), name) {
			return candidate, i >= s.own
		}
	}
	return rowSource{}, false
}

// markWholeRows marks the calls that take a whole row which an outer join may not have found.
func (t *translation) markWholeRows(parsed node) error {
	t.markRowsIn(parsed, rowScope{})
	return nil
}

func (t *translation) markRowsIn(n node, s rowScope) {
	if n.text(keyType) == typeSelect {
		t.markRowsOfQuery(n, s)
		return
	}
	if isAggregateCall(n) {
		s = s.seeingGroups(false)
	}
	t.markCountOfRows(n, s)
	t.markRowArgument(n, s)
	n.each(func(child node) { t.markRowsIn(child, s) })
}

func (t *translation) markRowsOfQuery(query node, outer rowScope) {
	outer.own = len(outer.sources)
	rows := outer.with(t.markRowsOfItem(query.child(keyFromTable), query, outer))
	groups := rows.seeingGroups(len(query.list(keyGroupExpressions)) > 0)
	for key, part := range query {
		switch key {
		case keyFromTable:
		case keyCTEMap:
			eachIn(part, func(n node) { t.markRowsIn(n, outer) })
		case keyWhereClause, keyGroupExpressions:
			eachIn(part, func(n node) { t.markRowsIn(n, rows) })
		default:
			eachIn(part, func(n node) { t.markRowsIn(n, groups) })
		}
	}
}

// markRowsOfItem marks the calls in an item of a FROM clause, and returns its sources.
func (t *translation) markRowsOfItem(item, query node, s rowScope) []rowSource {
	if item.text(keyType) != "JOIN" {
		t.markRowsIn(item, s)
		return []rowSource{{item: item, query: query}}
	}
	left := t.markRowsOfItem(item.child(keyLeft), query, s)
	sources := slices.Concat(left, t.markRowsOfItem(item.child(keyRight), query, s.with(left))) // it may be lateral
	t.markRowsIn(item.child(keyCondition), s.with(sources))
	kind := item.text(keyJoinType)
	for i := range sources {
		if kind == "FULL" || (kind == "RIGHT" && i < len(left)) || (kind == "LEFT" && i >= len(left)) {
			sources[i].optional = true
		}
	}
	return sources
}

// markCountOfRows gives count(o.*) an argument that is NULL where PostgreSQL's whole row is.
func (t *translation) markCountOfRows(call node, s rowScope) {
	table := countedTable(call)
	source, _ := s.find(table)
	columns, isDistinct := "*COLUMNS("+quoteName(table)+".*)", call[keyDistinct] == true
	switch {
	case source.item == nil, source.grouped, source.optional && !t.mayHaveWitness(source):
	case isScalarTable(source.item):
		call[countedInstead] = "coalesce(" + columns + ", NULL)"
	case source.optional && isDistinct: // DuckDB does not combine *COLUMNS with IS NOT NULL
		call[countedInstead] = fmt.Sprintf("CASE WHEN %[1]s = %[1]s THEN row(%[2]s) END", t.witnessOf(source), columns)
	case source.optional:
		call[countedInstead] = t.witnessOf(source)
	case isDistinct:
		call[countedInstead] = "row(" + columns + ")"
	}
}

// isScalarTable reports whether an item of a FROM clause is the elements of one array, which are its whole rows.
func isScalarTable(item node) bool {
	call := item.child(keyFunction)
	return call.text(keyFunctionName) == "unnest" && len(call.list(keyChildren)) == 1 &&
		item.text("with_ordinality") != "WITH_ORDINALITY"
}

// countedTable returns the o of count(o.*) and count(DISTINCT o.*).
func countedTable(call node) string {
	if call.text(keyFunctionName) == "count" && call[countedRows] == nil {
		return call.item(keyChildren, 0).text(keyRelationName)
	}
	return call.text(countedRows)
}

// countOfRows returns the replacement for count(o.*), with the same filter and window.
func (t *translation) countOfRows(call node) (sql string, arguments []node) {
	counted, err := t.renderer.parseExpression(call.text(countedInstead))
	if err != nil {
		return "", nil
	}
	count := call.clone()
	count[keyFunctionName], count[keyChildren] = "count", []any{map[string]any(counted)}
	return "$1", []node{count}
}

// markRowArgument makes the argument of a call NULL if it is a whole row that was not found. The name may also be that
// of a column, which pg_found leaves as it is.
func (t *translation) markRowArgument(call node, s rowScope) {
	argument := call.item(keyChildren, 0)
	if !takesRow[call.text(keyFunctionName)] || len(argument.list(keyColumnNames)) != 1 {
		return
	}
	source, isOwn := s.find(lastName(argument))
	switch {
	case !source.optional, !t.mayHaveWitness(source):
	case t.hasTime(source.item): // the row has its witness
		wrap(argument, "pg_found($1, NULL)")
	case isAggregateCall(call) && !isOwn && s.own < len(s.sources): // a subquery aggregates a column of its own
	case !source.grouped || t.groupByFound(source):
		wrap(argument, t.foundRow(source))
	}
}

// foundRow returns the wrapper for the whole row of a source.
func (t *translation) foundRow(source rowSource) string {
	return "pg_found($1, " + t.witnessOf(source) + ")"
}

// groupByFound reports whether the query of a source groups by its whole row, or by a call that takes it. The groups
// then tell rows that were found from others.
func (t *translation) groupByFound(source rowSource) bool {
	query := source.query
	isWholeRow := func(n node) bool {
		return len(n.list(keyColumnNames)) == 1 && sameName(lastName(n), aliasOf(source.item))
	}
	takesWholeRow := func(n node) bool {
		return takesRow[n.text(keyFunctionName)] && isWholeRow(n.item(keyChildren, 0))
	}
	keys := nodes(query.list(keyGroupExpressions))
	for i, key := range keys {
		keys[i] = groupedExpression(query, key)
	}
	at := slices.IndexFunc(keys, isWholeRow)
	if at < 0 {
		return slices.ContainsFunc(keys, func(key node) bool { return len(key.find(takesWholeRow)) > 0 })
	}
	if !slices.ContainsFunc(keys, func(key node) bool { return key.text(wrapper) == t.foundRow(source) }) {
		found := keys[at].clone()
		found[keyAlias] = ""
		wrap(found, t.foundRow(source))
		addGroupKey(query, found, at)
	}
	return true
}

// groupedExpression returns the item of the select list that a key of GROUP BY names or numbers, or else the key.
func groupedExpression(query, key node) node {
	for i, item := range nodes(query.list(keySelectList)) {
		isNamed := len(key.list(keyColumnNames)) == 1 && sameName(item.text(keyAlias), lastName(key))
		if isNamed || key.child(keyValue).number(keyValue) == i+1 {
			return item
		}
	}
	return key
}

// addGroupKey adds a key to the grouping sets that have the key with an index.
func addGroupKey(query, key node, beside int) {
	index := func(i int) any { return json.Number(strconv.Itoa(i)) }
	keys, sets := query.list(keyGroupExpressions), query.list(keyGroupSets)
	for i, set := range sets {
		if indexes, _ := set.([]any); slices.Contains(indexes, index(beside)) {
			sets[i] = append(indexes, index(len(keys)))
		}
	}
	query[keyGroupExpressions] = append(keys, map[string]any(key))
}
