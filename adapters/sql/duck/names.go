package duck

import "slices"

// A column without an alias has the name that DuckDB gives to the client's expression. A rewrite would change that
// name, so it first makes it the column's alias.

// recordNames remembers the expressions that name columns, from the tree of the client's statement.
func (r *run) recordNames(written node) {
	r.unnamed = map[string]node{}
	for _, item := range unnamedItems(written) {
		if at := item.text(position); at != "" {
			r.unnamed[at] = item.clone()
		}
	}
}

// asWritten returns the client's expression for an item of a select list, or nil if a rewrite has added the item.
func (r *run) asWritten(item node) node { return r.unnamed[item.text(position)] }

// losesSpelling reports whether the tree of n lacks what DuckDB would show in a name: the spelling of a type, of a
// number such as 1e3, or of a unit of extract.
func losesSpelling(n node) bool {
	class := n.text(keyClass)
	return class == "CAST" || n.text(keySchema) != "" || (class == "CONSTANT" && valueType(n) == "DOUBLE")
}

// settleNames gives columns the names of their trees where these differ from those of their text, so that they are the
// same if a rewrite follows. It returns the tree of the statement to run.
func (r *run) settleNames(parsed node) node {
	for _, item := range r.unnamed {
		if !item.contains(losesSpelling) {
			continue
		}
		if named, err := r.replace(parsed.clone()); err == nil {
			return named
		}
		break // DuckDB cannot render the statement, so no rewrite can follow.
	}
	return parsed
}

// keepNames names the columns that contain an expression that may change.
func (r *run) keepNames(parsed node, changes func(node) bool) error {
	stays := func(item node) bool { return !item.contains(changes) }
	return r.nameColumns(slices.DeleteFunc(unnamedItems(parsed), stays))
}

// keepWrittenNames names all columns of the client, since DuckDB does not render every expression as it was written.
func (r *run) keepWrittenNames(parsed node) error {
	isAdded := func(item node) bool { return r.asWritten(item) == nil }
	return r.nameColumns(slices.DeleteFunc(unnamedItems(parsed), isAdded))
}

// nameColumns gives columns their names as aliases.
func (r *run) nameColumns(items []node) (err error) {
	for _, item := range items {
		if !isUnnamed(item) {
			continue
		}
		expression := r.asWritten(item)
		if expression == nil {
			expression = item
		}
		if item[keyAlias], err = r.renderer.deserializeExpression(expression); err != nil {
			return err
		}
	}
	return nil
}

// unnamedItems returns the expressions after which DuckDB names columns.
func unnamedItems(parsed node) (items []node) {
	parsed.walk(func(n node) {
		list := n.list(keySelectList)
		if aggregates := n.list("aggregates"); len(aggregates) > 1 { // of PIVOT
			list = aggregates
		}
		for _, item := range nodes(list) {
			if isUnnamed(item) && isNamedAfterItself(item) {
				items = append(items, item)
			}
		}
	})
	return items
}

// isNamedAfterItself reports whether an item names a column. #1, stars, * LIKE '…' and COLUMNS(…) keep the names
// of theirs.
func isNamedAfterItself(item node) bool {
	if item.text(keyType) == "OPERATOR_NOT" && isStar(item.item(keyChildren, 0).item(keyChildren, 0)) {
		return false
	}
	filtersStar := isStar(item.item(keyChildren, 0)) && item.text(keyFunctionName) != "count"
	return !isStar(item) && !filtersStar && item.text(keyClass) != "POSITIONAL_REFERENCE" &&
		!item.contains(func(n node) bool { return n[keyColumns] == true })
}
