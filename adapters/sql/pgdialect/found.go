package pgdialect

import (
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// Where an outer join finds no row, PostgreSQL's whole row is NULL. DuckDB's is a struct of NULLs, like that of a row
// that was found and has only NULLs. A witness tells them apart, see witness.go.

var takesRow = tree.SetOf("count array_agg json_agg to_json row_to_json")

// rowSource is an item of a FROM clause other than a join.
type rowSource struct {
	item     *tree.Node
	query    *tree.Node // the SELECT that has it
	optional bool       // an outer join may find no row in it
	grouped  bool       // the current expression sees its groups instead of its rows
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
		if name != "" && tree.SameName(tree.AliasOf(candidate.item), name) {
			return candidate, i >= s.own
		}
	}
	return rowSource{}, false
}

// markWholeRows marks the calls that take a whole row which an outer join may not have found.
func (t *translation) markWholeRows(parsed *tree.Node) error {
	t.markRowsIn(parsed, rowScope{})
	return nil
}

func (t *translation) markRowsIn(n *tree.Node, s rowScope) {
	if n.Kind() == tree.KindSelect {
		t.markRowsOfQuery(n, s)
		return
	}
	if IsAggregateCall(n) {
		s = s.seeingGroups(false)
	}
	t.markCountOfRows(n, s)
	t.markRowArgument(n, s)
	n.Each(func(child *tree.Node) { t.markRowsIn(child, s) })
}

func (t *translation) markRowsOfQuery(query *tree.Node, outer rowScope) {
	outer.own = len(outer.sources)
	clauses := tree.As[tree.Select](query)
	rows := outer.with(t.markRowsOfItem(clauses.From, query, outer))
	groups := rows.seeingGroups(len(clauses.GroupBy) > 0)
	query.Each(func(part *tree.Node) {
		switch {
		case part == clauses.From:
		case part == clauses.With:
			t.markRowsIn(part, outer)
		case part == clauses.Where, slices.Contains(clauses.GroupBy, part):
			t.markRowsIn(part, rows)
		default:
			t.markRowsIn(part, groups)
		}
	})
}

// markRowsOfItem marks the calls in an item of a FROM clause, and returns its sources.
func (t *translation) markRowsOfItem(item, query *tree.Node, s rowScope) []rowSource {
	if item.Kind() != tree.KindJoin {
		t.markRowsIn(item, s)
		return []rowSource{{item: item, query: query}}
	}
	join := tree.As[tree.Join](item)
	left := t.markRowsOfItem(join.Left, query, s)
	sources := slices.Concat(left, t.markRowsOfItem(join.Right, query, s.with(left))) // it may be lateral
	t.markRowsIn(join.Condition, s.with(sources))
	kind := join.Type
	for i := range sources {
		if kind == "FULL" || (kind == "RIGHT" && i < len(left)) || (kind == "LEFT" && i >= len(left)) {
			sources[i].optional = true
		}
	}
	return sources
}

// markCountOfRows gives count(o.*) an argument that is NULL where PostgreSQL's whole row is.
func (t *translation) markCountOfRows(call *tree.Node, s rowScope) {
	table := countedTable(call)
	source, _ := s.find(table)
	columns, isDistinct := "*COLUMNS("+tree.QuoteName(table)+".*)", tree.Peek[tree.Call](call).Distinct
	switch {
	case source.item == nil, source.grouped, source.optional && !t.mayHaveWitness(source):
	case isScalarTable(source.item):
		note(call).countedInstead = "coalesce(" + columns + ", NULL)"
	case source.optional && isDistinct: // DuckDB does not combine *COLUMNS with IS NOT NULL
		note(call).countedInstead = fmt.Sprintf(
			"CASE WHEN %[1]s = %[1]s THEN row(%[2]s) END",
			t.witnessOf(source),
			columns,
		)
	case source.optional:
		note(call).countedInstead = t.witnessOf(source)
	case isDistinct:
		note(call).countedInstead = "row(" + columns + ")"
	}
}

// isScalarTable reports whether an item of a FROM clause is the elements of one array, which are its whole rows.
func isScalarTable(item *tree.Node) bool {
	call := item.TableCall()
	return call.FunctionName() == "unnest" && len(call.Args()) == 1 &&
		tree.As[tree.TableFunction](item).Ordinality != "WITH_ORDINALITY"
}

// countedTable returns the o of count(o.*) and count(DISTINCT o.*).
func countedTable(call *tree.Node) string {
	if call.FunctionName() == "count" && tree.IsStar(call.Arg(0)) {
		return tree.As[tree.Star](call.Arg(0)).Table
	}
	return tree.Peek[tree.Call](call).CountedRows
}

// countOfRows returns the replacement for count(o.*), with the same filter and window.
func (t *translation) countOfRows(call *tree.Node) (sql string, arguments []*tree.Node) {
	counted, err := t.stmt.ParseExpression(notesOf(call).countedInstead)
	if err != nil {
		return "", nil
	}
	return "$1", []*tree.Node{callLike(call, "count", counted)}
}

// markRowArgument makes the argument of a call NULL if it is a whole row that was not found. The name may also be that
// of a column, which pg_found leaves as it is.
func (t *translation) markRowArgument(call *tree.Node, s rowScope) {
	argument := call.Arg(0)
	if !takesRow[call.FunctionName()] || len(argument.Path()) != 1 {
		return
	}
	source, isOwn := s.find(argument.ColumnName())
	switch {
	case !source.optional, !t.mayHaveWitness(source):
	case t.hasTime(source.item): // the row has its witness
		tree.Wrap(argument, "pg_found($1, NULL)")
	case IsAggregateCall(call) && !isOwn && s.own < len(s.sources): // a subquery aggregates a column of its own
	case !source.grouped || t.groupByFound(source):
		tree.Wrap(argument, t.foundRow(source))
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
	isWholeRow := func(n *tree.Node) bool {
		return len(n.Path()) == 1 && tree.SameName(n.ColumnName(), tree.AliasOf(source.item))
	}
	takesWholeRow := func(n *tree.Node) bool {
		return takesRow[n.FunctionName()] && isWholeRow(n.Arg(0))
	}
	keys := slices.Clone(query.GroupBy())
	for i, key := range keys {
		keys[i] = groupedExpression(query, key)
	}
	at := slices.IndexFunc(keys, isWholeRow)
	if at < 0 {
		return slices.ContainsFunc(keys, func(key *tree.Node) bool { return key.Contains(takesWholeRow) })
	}
	if !slices.ContainsFunc(keys, func(key *tree.Node) bool { return tree.WrapperOf(key) == t.foundRow(source) }) {
		found := keys[at].Clone()
		found.SetAlias("")
		tree.Wrap(found, t.foundRow(source))
		addGroupKey(tree.As[tree.Select](query), found, at)
	}
	return true
}

// groupedExpression returns the item of the select list that a key of GROUP BY names or numbers, or else the key.
func groupedExpression(query, key *tree.Node) *tree.Node {
	for i, item := range query.Items() {
		isNamed := len(key.Path()) == 1 && tree.SameName(item.Alias(), key.ColumnName())
		if isNamed || key.Value().Int() == i+1 {
			return item
		}
	}
	return key
}

// addGroupKey adds a key to the grouping sets that have the key with an index.
func addGroupKey(query *tree.Select, key *tree.Node, beside int) {
	for i, set := range query.GroupingSets {
		if slices.Contains(set, beside) {
			query.GroupingSets[i] = append(set, len(query.GroupBy))
		}
	}
	query.GroupBy = append(query.GroupBy, key)
}
