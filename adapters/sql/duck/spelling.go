package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// allNames stands for a star or a whole row among the names of a statement.
const allNames = "*"

// referencedNames returns the names by which a statement refers to columns.
func referencedNames(parsed *tree.Node) (names []string) {
	tables := map[string]bool{}
	parsed.Walk(func(n *tree.Node) {
		if !n.IsExpression() {
			tables[tree.FoldCase(tree.AliasOf(n))] = true
		}
		if name := n.ColumnName(); name != "" {
			names = tree.AppendNew(names, name)
		}
		if tree.IsStar(n) {
			names = tree.AppendNew(names, allNames)
		}
		names = tree.AppendNew(names, tree.Peek[tree.Join](n).Using...)
	})
	if slices.ContainsFunc(names, func(name string) bool { return tables[tree.FoldCase(name)] }) {
		names = tree.AppendNew(names, allNames)
	}
	return names
}

// columnsFor is columnsOf for a statement that refers to these names. Of tags that differ only in case, the one that it
// spells exactly gets the name, unless it also spells the first of them, or uses a name with a prefix. Nothing says
// which tag its author has in mind, so it gets a warning.
func (ts *tableSet) columnsFor(table string, tagKeys, names []string) []column {
	columns := columnsOf(tagKeys)
	refersTo := func(name string) bool { return tree.HasName(names, name) }
	byName := map[string][]*column{}
	for i, c := range columns {
		byName[tree.FoldCase(c.tag)] = append(byName[tree.FoldCase(c.tag)], &columns[i])
	}
	for i := range columns {
		owner := &columns[i]
		var rivals []*column
		for _, c := range byName[tree.FoldCase(owner.tag)] {
			if c != owner {
				rivals = append(rivals, c)
			}
		}
		if len(rivals) == 0 || owner.name != owner.tag || !(refersTo(owner.name) || refersTo(allNames)) ||
			slices.ContainsFunc(rivals, func(c *column) bool { return refersTo(c.name) }) {
			continue
		}
		spelled := slices.IndexFunc(rivals, func(c *column) bool { return ts.spells(names, c.tag) })
		if spelled >= 0 && !ts.spells(names, owner.tag) {
			rival := rivals[spelled]
			owner.name, rival.name = strings.TrimSuffix(rival.name, rival.tag)+owner.tag, rival.tag
			owner, rivals[spelled] = rival, owner
		}
		ts.notices.warn(
			fmt.Sprintf("%s has tags that differ only in case; in this statement the tag %s is the column %s, "+
				"and the tag %s is %s", table, owner.tag, owner.name, rivals[0].tag, rivals[0].name),
		)
	}
	return columns
}

// spells reports whether one of a statement's names is exactly a key. PostgreSQL folds those without quotes.
func (ts *tableSet) spells(names []string, key string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		if ts.postgres != nil {
			name = ts.postgres.Spelling(name)
		}
		return name == key
	})
}
