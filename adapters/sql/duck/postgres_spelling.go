package duck

import (
	"errors"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// DuckDB ignores case even in quoted names. In PostgreSQL "Time" and time are two columns, so a reference that has the
// exact spelling of one, and that DuckDB could take for another, is replaced by one that it cannot mistake.

// errInexactNames restarts a statement that is valid only if names that differ in case are the same.
var errInexactNames = errors.New("the statement is invalid with exact names")

const warningInexactNames = "the statement is valid only if names that differ in case are the same, so it was read " +
	"in that way; give its columns titles that differ from other names in more than case"

// respelled is the key under which a reference has the SQL that replaces it.
const respelled = "respelled"

// mask replaces the capitals of a quoted name by control characters, which DuckDB's parser tells from small letters.
// All offsets stay the same.
func mask(name string) string {
	masked := []byte(name)
	for i, c := range masked {
		if c >= 'A' && c <= 'Z' {
			masked[i] = c - 'A' + 1
		}
	}
	return string(masked)
}

// maskQuotedNames masks the names of columns and tables in SQL. It also returns the original of each masked name.
func maskQuotedNames(sql string) (string, map[string]string) {
	tokens := tokenList(slices.Collect(pgsql.Tokens(sql)))
	masked, originals := []byte(sql), map[string]string{}
	for i, token := range tokens {
		isName := token.Text[0] == '"' && !tokens.has(i-1, "::") && !tokens.has(i-1, "COLLATE")
		if name := token.Value(); isName && mask(name) != name {
			originals[mask(name)] = name
			copy(masked[token.Start:], mask(token.Text))
		}
	}
	return string(masked), originals
}

// resolver finds the columns that the references in a masked tree mean in PostgreSQL.
type resolver struct {
	*translation
	statement node              // without masks
	originals map[string]string // by masked name
	err       error
}

// resolveSpellings marks the references that DuckDB would resolve to a column with another spelling, although one has
// theirs. All other names are left to DuckDB.
func (t *translation) resolveSpellings(parsed node) error {
	sql, originals := maskQuotedNames(t.sql)
	if len(originals) == 0 || t.ignoresCase {
		return nil
	}
	masked, err := t.parseInPlace(sql)
	if err != nil { // The parser itself resolves the names of windows.
		return errInexactNames
	}
	r := &resolver{translation: t, statement: parsed, originals: originals}
	if _, r.err = tableNames(parsed); r.err == nil {
		r.query(masked.top(), nil)
	}
	t.respells = len(masked.find(func(n node) bool { return n[respelled] != nil })) > 0
	if r.err != nil || !t.respells {
		return r.err
	}
	r.unmask(map[string]any(masked))
	parsed[keyStatements] = masked[keyStatements]
	return t.foldTableNames(parsed)
}

// original returns a name of the masked tree as the statement has it.
func (r *resolver) original(name string) string {
	if original, isMasked := r.originals[name]; isMasked {
		return original
	}
	return name
}

// unmask restores the names in a part of the masked tree, and returns it.
func (r *resolver) unmask(part any) any {
	switch v := part.(type) {
	case string:
		return r.original(v)
	case []any:
		for i := range v {
			v[i] = r.unmask(v[i])
		}
	case map[string]any:
		for key := range v {
			if v[keyClass] != "CONSTANT" || key == keyAlias {
				v[key] = r.unmask(v[key])
			}
		}
	}
	return part
}

// query resolves the references in a query, and returns its columns.
func (r *resolver) query(n node, outer *scope) fields {
	s := &scope{outer: outer, clauses: map[string]fields{}}
	for _, clause := range nodes(n.child(keyCTEMap).list(keyMap)) {
		definition := clause.child(keyValue)
		columns := r.query(definition.child(keyQuery).child(keyNode), s)
		s.clauses[foldCase(r.original(clause.text(keyKey)))] = r.renamed(columns, definition.list(keyAliases))
	}
	if n.text(keyType) == typeSelect {
		return r.selectQuery(n, s)
	}
	branches := append([]node{n.child(keyLeft), n.child(keyRight)}, nodes(n.list(keyChildren))...)
	branches = slices.DeleteFunc(branches, func(branch node) bool { return branch == nil })
	if len(branches) == 0 {
		return fields{unknownFields}
	}
	columns := r.query(branches[0], s)
	if name := n.text(keyCTEName); name != "" { // it is recursive
		s.clauses[foldCase(r.original(name))] = r.renamed(columns, n.list(keyAliases))
	}
	for _, branch := range branches[1:] {
		r.query(branch, s)
	}
	for _, key := range sortKeys(n) {
		r.sortKey(key, columns, s)
	}
	return columns
}

func (r *resolver) selectQuery(n node, s *scope) (columns fields) {
	s.input = r.from(n.child(keyFromTable), s)
	for _, item := range nodes(n.list(keySelectList)) {
		r.expressions(map[string]any(item), s, nil)
		columns = append(columns, r.columnsOfItem(item, s)...)
	}
	r.expressions(n[keyWhereClause], s, nil)
	for _, key := range nodes(n.list(keyGroupExpressions)) {
		r.groupKey(key, columns, s)
	}
	r.expressions(n[keyHaving], s, columns)
	for _, key := range sortKeys(n) {
		if !sortsOnlyItems(n) || len(key.list(keyColumnNames)) != 1 || columns.shows(foldCase(lastName(key))) {
			r.sortKey(key, columns, s)
		}
	}
	return columns
}

// sortsOnlyItems reports whether a SELECT has DISTINCT or GROUP BY ALL. Sorting it by another column is invalid in
// PostgreSQL, but DuckDB may not say so.
func sortsOnlyItems(query node) bool {
	return query.text("aggregate_handling") == "FORCE_AGGREGATES" ||
		slices.ContainsFunc(nodes(query.list(keyModifiers)), func(modifier node) bool {
			return modifier.text(keyType) == "DISTINCT_MODIFIER" && len(modifier.list(keyDistinctOnTargets)) == 0
		})
}

// sortKeys returns the expressions of ORDER BY and DISTINCT ON.
func sortKeys(query node) (keys []node) {
	for _, modifier := range nodes(query.list(keyModifiers)) {
		keys = append(keys, nodes(modifier.list(keyDistinctOnTargets))...)
		for _, order := range nodes(modifier.list(keyOrders)) {
			keys = append(keys, order.child(keyExpression))
		}
	}
	return keys
}

// expressions resolves the references in a node or a list of nodes. preferred has the columns of the result if DuckDB
// looks at these first.
func (r *resolver) expressions(part any, s *scope, preferred fields) {
	eachIn(part, func(n node) {
		if n.text(keyClass) == typeColumn {
			r.reference(n, s, preferred)
			return
		}
		for key, child := range n {
			if key == keySubquery {
				r.query(n.child(keySubquery).child(keyNode), s)
			} else {
				r.expressions(child, s, preferred)
			}
		}
	})
}

// reference resolves a reference to a column of the input.
func (r *resolver) reference(n node, s *scope, preferred fields) {
	path, name := n.list(keyColumnNames), r.original(lastName(n))
	var table string
	if len(path) > 1 {
		table, _ = path[len(path)-2].(string)
		table, preferred = r.original(table), nil
	}
	column, others, found := s.find(table, foldCase(lastName(n)))
	if !found || (sameName(column.name, name) && !others.has(name) && !preferred.hasTitle(name)) {
		return
	}
	n[respelled] = column.sql()
}

// groupKey resolves an expression of GROUP BY, where a name is a column of the input, or else of the result.
func (r *resolver) groupKey(key node, result fields, s *scope) {
	spelling, name := foldCase(lastName(key)), r.original(lastName(key))
	at := result.position(spelling)
	if len(key.list(keyColumnNames)) != 1 || at < 0 || s.input.spelled(spelling) != nil {
		r.expressions(map[string]any(key), s, nil)
		return
	}
	item := result[at].item
	isKey := func(n node) bool { return foldCase(lastName(n)) == spelling }
	if item == nil || r.onlyRetitles(item, name) || len(item.find(isKey)) > 0 {
		return
	}
	mayBeInput := s.input.has(name) || (s.input.isIncomplete() && name != lastName(key))
	if mayBeInput || result.without(at).hasTitle(name) {
		key[respelled] = strconv.Itoa(at + 1)
	}
}

// sortKey resolves an expression of ORDER BY or DISTINCT ON, where a name is a column of the result, or else of the
// input.
func (r *resolver) sortKey(key node, result fields, s *scope) {
	if len(key.list(keyColumnNames)) != 1 {
		r.expressions(map[string]any(key), s, nil)
		return
	}
	spelling, name := foldCase(lastName(key)), r.original(lastName(key))
	if at := result.position(spelling); at >= 0 {
		if !sameName(result[at].name, name) || result.without(at).has(name) {
			key[respelled] = strconv.Itoa(at + 1)
		}
		return
	}
	if slices.ContainsFunc(result.spelled(spelling), field.isTitled) { // its position is unknown
		return
	}
	titles := slices.DeleteFunc(slices.Clone(result), func(f field) bool { return r.onlyRetitles(f.item, name) })
	r.reference(key, s, titles)
	if key[respelled] == nil && titles.hasTitle(name) && s.input.isIncomplete() {
		key[respelled] = field{name: name}.sql()
	}
}

// onlyRetitles reports whether an item of a select list is the column that DuckDB finds by this name, as in
// host AS "Host". It does not matter which of the two a reference means.
func (r *resolver) onlyRetitles(item node, name string) bool {
	return len(item.list(keyColumnNames)) == 1 && item[respelled] == nil && sameName(r.original(lastName(item)), name)
}
