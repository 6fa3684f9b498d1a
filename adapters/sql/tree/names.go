package tree

import (
	"cmp"
	"slices"
	"strings"
)

// A column without an alias has the name that DuckDB gives to the client's expression. A rewrite would change that
// name, so it first makes it the column's alias.

// recordNames remembers the expressions that name columns.
func (s *Statement) recordNames() {
	s.written = map[Position]*Node{}
	for _, item := range unnamedItems(s.Root) {
		if item.position != 0 {
			s.written[item.position] = item.Clone()
		}
	}
}

// recordOriginalNames corrects recordNames from the text before its translation, and reports whether any name differs.
// A statement that DuckDB cannot parse as it was written is named after its translation.
func (s *Statement) recordOriginalNames(text string) (differs bool) {
	if len(s.written) == 0 || slices.Equal(strings.Fields(text), strings.Fields(s.sql)) {
		return false
	}
	original, err := s.Parse(text)
	if err != nil {
		return false
	}
	locate(original, text)
	for _, item := range unnamedItems(original) {
		if other := s.written[item.position]; other != nil && !same(other.encode(), item.encode(), Positions{}) {
			s.written[item.position], differs = item, true
		}
	}
	return differs
}

// losesSpelling reports whether the tree of n lacks what DuckDB would show in a name: the spelling of a type, of a
// number such as 1e3, or of a unit of extract.
func losesSpelling(n *Node) bool {
	return n.Is(KindCast) || Peek[Call](n).Schema != "" || n.TypeID() == "DOUBLE"
}

// Settle replaces the statement if it has Changed. Otherwise it gives columns the names of their trees where these
// differ from those of their text, so that they are the same if a rewrite follows.
func (s *Statement) Settle() error {
	if s.Changed {
		return s.Replace(s.Root)
	}
	for _, item := range s.written {
		if item.Contains(losesSpelling) {
			_ = s.Replace(s.Root.Clone()) // If DuckDB cannot render the statement, no rewrite can follow.
			break
		}
	}
	return nil
}

// KeepNames names the columns that contain an expression that may change.
func (s *Statement) KeepNames(root *Node, changes func(*Node) bool) error {
	stays := func(item *Node) bool { return !item.Contains(changes) }
	return s.NameColumns(slices.DeleteFunc(unnamedItems(root), stays))
}

// keepWrittenNames names all columns of the client, since DuckDB does not render every expression as it was written.
func (s *Statement) keepWrittenNames(root *Node) error {
	isAdded := func(item *Node) bool { return s.written[item.position] == nil }
	return s.NameColumns(slices.DeleteFunc(unnamedItems(root), isAdded))
}

// NameColumns gives columns their names as aliases.
func (s *Statement) NameColumns(items []*Node) (err error) {
	for _, item := range items {
		if !IsUnnamed(item) {
			continue
		}
		if item.alias, err = s.Deserialize(cmp.Or(s.written[item.position], item)); err != nil {
			return err
		}
	}
	return nil
}

// IsUnnamed reports whether an item of a select list has neither an alias nor the name of a column.
func IsUnnamed(item *Node) bool { return item.Alias() == "" && !item.Is(KindColumn) }

// unnamedItems returns the expressions after which DuckDB names columns.
func unnamedItems(root *Node) (items []*Node) {
	root.Walk(func(n *Node) {
		list := n.Items()
		if aggregates := Peek[pivot](n).Aggregates; len(aggregates) > 1 {
			list = aggregates
		}
		for _, item := range list {
			if IsUnnamed(item) && isNamedAfterItself(item) {
				items = append(items, item)
			}
		}
	})
	return items
}

// isNamedAfterItself reports whether an item names a column. #1, stars, * LIKE '…' and COLUMNS(…) keep the names
// of theirs.
func isNamedAfterItself(item *Node) bool {
	if item.op == OpNot && IsStar(item.Arg(0).Arg(0)) {
		return false
	}
	filtersStar := IsStar(item.Arg(0)) && item.FunctionName() != "count"
	return !item.Is(KindStar, KindPositional) && !filtersStar &&
		!item.Contains(func(n *Node) bool { return Peek[Star](n).IsColumns })
}
