package pgdialect

import (
	"errors"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// DuckDB ignores case even in quoted names. In PostgreSQL "Time" and time are two columns, so a reference that has the
// exact spelling of one, and that DuckDB could take for another, is replaced by one that it cannot mistake.

// ErrInexactNames restarts a statement that is valid only if names that differ in case are the same.
var ErrInexactNames = errors.New("the statement is invalid with exact names")

// WarningInexactNames is for a statement that has started again in that way.
const WarningInexactNames = "the statement is valid only if names that differ in case are the same, so it was read " +
	"in that way; give its columns titles that differ from other names in more than case"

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
	translation *translation
	originals   map[string]string // by masked name
	err         error
}

// resolveSpellings marks the references that DuckDB would resolve to a column with another spelling, although one has
// theirs. All other names are left to DuckDB.
func (t *translation) resolveSpellings(parsed *tree.Node) error {
	sql, originals := maskQuotedNames(t.stmt.SQL())
	if len(originals) == 0 || t.IgnoresCase {
		return nil
	}
	masked, err := t.stmt.ParseInPlace(sql)
	if err != nil { // The parser itself resolves the names of windows.
		return ErrInexactNames
	}
	r := &resolver{translation: t, originals: originals}
	if _, r.err = tree.TableNames(parsed); r.err == nil {
		r.query(masked.Query(), nil)
	}
	t.Respells = masked.Contains(func(n *tree.Node) bool { return notesOf(n).respelled != "" })
	if r.err != nil || !t.Respells {
		return r.err
	}
	tree.MapNames(masked, r.original)
	t.stmt.Root = masked
	return t.foldTableNames(masked)
}

// original returns a name of the masked tree as the statement has it.
func (r *resolver) original(name string) string {
	if original, isMasked := r.originals[name]; isMasked {
		return original
	}
	return name
}

// query resolves the references in a query, and returns its columns.
func (r *resolver) query(n *tree.Node, outer *scope) fields {
	s := &scope{outer: outer, clauses: map[string]fields{}}
	for _, clause := range n.CTEs() {
		columns := r.query(clause.Query, s)
		s.clauses[tree.FoldCase(r.original(clause.Name))] = r.renamed(columns, clause.Definition.ColumnAliases())
	}
	if n.Kind() == tree.KindSelect {
		return r.selectQuery(n, s)
	}
	branches := n.Branches()
	if len(branches) == 0 {
		return fields{unknownFields}
	}
	columns := r.query(branches[0], s)
	if name := tree.Peek[tree.RecursiveCTE](n).Name; name != "" {
		s.clauses[tree.FoldCase(r.original(name))] = r.renamed(columns, n.ColumnAliases())
	}
	for _, branch := range branches[1:] {
		r.query(branch, s)
	}
	for _, key := range sortKeys(n) {
		r.sortKey(key, columns, s)
	}
	return columns
}

func (r *resolver) selectQuery(n *tree.Node, s *scope) (columns fields) {
	s.input = r.from(n.From(), s)
	for _, item := range n.Items() {
		r.expressions(item, s, nil)
		columns = append(columns, r.columnsOfItem(item, s)...)
	}
	r.expressions(n.Where(), s, nil)
	for _, key := range n.GroupBy() {
		r.groupKey(key, columns, s)
	}
	r.expressions(tree.As[tree.Select](n).Having, s, columns)
	for _, key := range sortKeys(n) {
		if !sortsOnlyItems(n) || len(key.Path()) != 1 || columns.shows(tree.FoldCase(key.ColumnName())) {
			r.sortKey(key, columns, s)
		}
	}
	return columns
}

// sortsOnlyItems reports whether a SELECT has DISTINCT or GROUP BY ALL. Sorting it by another column is invalid in
// PostgreSQL, but DuckDB may not say so.
func sortsOnlyItems(query *tree.Node) bool {
	return tree.As[tree.Select](query).Grouping == "FORCE_AGGREGATES" ||
		slices.ContainsFunc(query.Modifiers(), func(modifier *tree.Node) bool {
			return modifier.Kind() == tree.KindDistinct && len(tree.As[tree.Modifier](modifier).DistinctOn) == 0
		})
}

// sortKeys returns the expressions of ORDER BY and DISTINCT ON.
func sortKeys(query *tree.Node) (keys []*tree.Node) {
	for _, modifier := range query.Modifiers() {
		keys = append(keys, tree.As[tree.Modifier](modifier).DistinctOn...)
		for _, order := range tree.As[tree.Modifier](modifier).Orders {
			keys = append(keys, tree.As[tree.Order](order).Key)
		}
	}
	return keys
}

// expressions resolves the references in an expression, if any. preferred has the columns of the result if DuckDB
// looks at these first.
func (r *resolver) expressions(n *tree.Node, s *scope, preferred fields) {
	switch n.Kind() {
	case tree.KindColumn:
		r.reference(n, s, preferred)
	case tree.KindSubquery:
		r.query(n.Query(), s)
		r.expressions(n.Operand(), s, preferred)
	default:
		n.Each(func(part *tree.Node) { r.expressions(part, s, preferred) })
	}
}

// reference resolves a reference to a column of the input.
func (r *resolver) reference(n *tree.Node, s *scope, preferred fields) {
	path, name := n.Path(), r.original(n.ColumnName())
	var table string
	if len(path) > 1 {
		table, preferred = r.original(path[len(path)-2]), nil
	}
	column, others, found := s.find(table, tree.FoldCase(n.ColumnName()))
	if !found || (tree.SameName(column.name, name) && !others.has(name) && !preferred.hasTitle(name)) {
		return
	}
	note(n).respelled = column.sql()
}

// groupKey resolves an expression of GROUP BY, where a name is a column of the input, or else of the result.
func (r *resolver) groupKey(key *tree.Node, result fields, s *scope) {
	spelling, name := tree.FoldCase(key.ColumnName()), r.original(key.ColumnName())
	at := result.position(spelling)
	if len(key.Path()) != 1 || at < 0 || s.input.spelled(spelling) != nil {
		r.expressions(key, s, nil)
		return
	}
	item := result[at].item
	isKey := func(n *tree.Node) bool { return tree.FoldCase(n.ColumnName()) == spelling }
	if item == nil || r.onlyRetitles(item, name) || item.Contains(isKey) {
		return
	}
	mayBeInput := s.input.has(name) || (s.input.isIncomplete() && name != key.ColumnName())
	if mayBeInput || result.without(at).hasTitle(name) {
		note(key).respelled = strconv.Itoa(at + 1)
	}
}

// sortKey resolves an expression of ORDER BY or DISTINCT ON, where a name is a column of the result, or else of the
// input.
func (r *resolver) sortKey(key *tree.Node, result fields, s *scope) {
	if len(key.Path()) != 1 {
		r.expressions(key, s, nil)
		return
	}
	spelling, name := tree.FoldCase(key.ColumnName()), r.original(key.ColumnName())
	if at := result.position(spelling); at >= 0 {
		if !tree.SameName(result[at].name, name) || result.without(at).has(name) {
			note(key).respelled = strconv.Itoa(at + 1)
		}
		return
	}
	if slices.ContainsFunc(result.spelled(spelling), field.isTitled) { // its position is unknown
		return
	}
	titles := slices.DeleteFunc(slices.Clone(result), func(f field) bool { return r.onlyRetitles(f.item, name) })
	r.reference(key, s, titles)
	if notesOf(key).respelled == "" && titles.hasTitle(name) && s.input.isIncomplete() {
		note(key).respelled = field{name: name}.sql()
	}
}

// onlyRetitles reports whether an item of a select list is the column that DuckDB finds by this name, as in
// host AS "Host". It does not matter which of the two a reference means.
func (r *resolver) onlyRetitles(item *tree.Node, name string) bool {
	return len(item.Path()) == 1 && notesOf(item).respelled == "" && tree.SameName(r.original(item.ColumnName()), name)
}

// ConfirmSpellings checks the translated statement if it Respells, which is no reason for an error afterwards.
func (d *Dialect) ConfirmSpellings() (err error) {
	if d.Respells {
		err = d.host.Check(d.stmt.SQL())
		d.Respells = err != nil
	}
	return err
}
