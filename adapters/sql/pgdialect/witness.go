package pgdialect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// A witness is a column that is NULL only where an outer join has found no row. That of a metric is its time. Any other
// table is joined to a table of one row, so that its own columns, and thus o and o.*, stay as they are.

// hasTime reports whether an item of a FROM clause is a metric whose columns have their own names.
func (t *translation) hasTime(item *tree.Node) bool {
	return item.Kind() == tree.KindTable && tree.InMetricSchema(item) && len(item.ColumnAliases()) == 0 &&
		!t.withNames[strings.ToLower(item.TableName())] && library().tables[t.catalogName(item)] == ""
}

// mayHaveWitness reports whether the witness of a source stays hidden. DuckDB's #2 and COLUMNS('…') could select it.
func (t *translation) mayHaveWitness(source rowSource) bool {
	return t.hasTime(source.item) || len(findInQuery(source.query, func(n *tree.Node) bool {
		return n.Kind() == tree.KindPositional || tree.Peek[tree.Star](n).Pattern != nil
	})) == 0
}

// witnessOf returns the SQL of a source's witness.
func (t *translation) witnessOf(source rowSource) string {
	if t.hasTime(source.item) {
		return tree.QuoteName(tree.AliasOf(source.item)) + "." + tree.QuoteName(tree.ColumnTime)
	}
	if notesOf(source.item).witnessName == "" {
		t.witnesses++
		note(source.item).witnessName = "\x01found" + strconv.Itoa(t.witnesses) // no tag has a control character
	}
	return tree.QuoteName(notesOf(source.item).witnessName)
}

// JoinWitnesses adds the witnesses that expressions refer to, and excludes them from each *.
func (d *Dialect) JoinWitnesses() error {
	if d.witnesses == 0 {
		return nil
	}
	for _, query := range d.stmt.Root.Find(tree.OfKind(tree.KindSelect)) {
		for _, item := range findInQuery(query, func(n *tree.Node) bool { return notesOf(n).witnessName != "" }) {
			name := notesOf(item).witnessName
			note(item).witnessName = ""
			template, err := d.stmt.Template(
				fmt.Sprintf("FROM item JOIN (SELECT 1 AS %[1]s) %[1]s ON true", tree.QuoteName(name)))
			if err != nil {
				return err
			}
			join := template.Query().From()
			tree.As[tree.Join](join).Left = new(*item)
			*item = *join
			excludeFromStars(query, name)
		}
	}
	return nil
}

func excludeFromStars(query *tree.Node, name string) {
	// A star in the modifiers, as in ORDER BY ALL, means the columns of the result.
	for _, clause := range append(slices.Clone(query.Items()), query.Where()) {
		for _, n := range append(findInQuery(clause, tree.IsStar), clause) {
			if tree.IsStar(n) && tree.As[tree.Star](n).Table == "" {
				star := tree.As[tree.Star](n)
				star.Excluded = append(star.Excluded, name)
			}
		}
	}
}

// findInQuery returns the descendants of n that match, except for those in other SELECTs.
func findInQuery(n *tree.Node, matches func(*tree.Node) bool) (found []*tree.Node) {
	n.Each(func(child *tree.Node) {
		if matches(child) {
			found = append(found, child)
		}
		if child.Kind() != tree.KindSelect {
			found = append(found, findInQuery(child, matches)...)
		}
	})
	return found
}
