package duck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// foldCase puts a name into lower case as DuckDB and PostgreSQL do, which change only ASCII letters.
func foldCase(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, name)
}

// sameName compares names as DuckDB does.
func sameName(a, b string) bool { return foldCase(a) == foldCase(b) }

// allNames stands for a star or a whole row among the names of a statement.
const allNames = "*"

// referencedNames returns the names by which a statement refers to columns.
func referencedNames(parsed node) (names []string) {
	tables := map[string]bool{}
	parsed.walk(func(n node) {
		if n[keyClass] == nil {
			tables[foldCase(aliasOf(n))] = true
		}
		if name := lastName(n); name != "" {
			names = appendNew(names, name)
		}
		if isStar(n) {
			names = appendNew(names, allNames)
		}
		for _, name := range n.list(keyUsingColumns) {
			names = appendNew(names, fmt.Sprint(name))
		}
	})
	if slices.ContainsFunc(names, func(name string) bool { return tables[foldCase(name)] }) {
		names = appendNew(names, allNames)
	}
	return names
}

// columnsFor is columnsOf for a statement that refers to these names. Of tags that differ only in case, the one that it
// spells exactly gets the name, unless it also spells the first of them, or uses a name with a prefix. Nothing says
// which tag its author has in mind, so it gets a warning.
func (r *run) columnsFor(table string, tagKeys, names []string) []column {
	columns := columnsOf(tagKeys)
	refersTo := func(name string) bool {
		return slices.ContainsFunc(names, func(other string) bool { return sameName(name, other) })
	}
	byName := map[string][]*column{}
	for i, c := range columns {
		byName[foldCase(c.tag)] = append(byName[foldCase(c.tag)], &columns[i])
	}
	for i := range columns {
		owner := &columns[i]
		var rivals []*column
		for _, c := range byName[foldCase(owner.tag)] {
			if c != owner {
				rivals = append(rivals, c)
			}
		}
		if len(rivals) == 0 || owner.name != owner.tag || !(refersTo(owner.name) || refersTo(allNames)) ||
			slices.ContainsFunc(rivals, func(c *column) bool { return refersTo(c.name) }) {
			continue
		}
		spelled := slices.IndexFunc(rivals, func(c *column) bool { return r.spells(names, c.tag) })
		if spelled >= 0 && !r.spells(names, owner.tag) {
			rival := rivals[spelled]
			owner.name, rival.name = strings.TrimSuffix(rival.name, rival.tag)+owner.tag, rival.tag
			owner, rivals[spelled] = rival, owner
		}
		r.warn(fmt.Sprintf("%s has tags that differ only in case; in this statement the tag %s is the column %s, "+
			"and the tag %s is %s", table, owner.tag, owner.name, rivals[0].tag, rivals[0].name))
	}
	return columns
}

// spells reports whether one of a statement's names is exactly a key. PostgreSQL folds those without quotes.
func (r *run) spells(names []string, key string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		if r.dialect == statement.PostgreSQL && !strings.Contains(r.written.sql, quoteName(name)) {
			return foldCase(name) == key
		}
		return name == key
	})
}
