package duck

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// A witness is a column that is NULL only where an outer join has found no row. That of a metric is its time. Any other
// table is joined to a table of one row, so that its own columns, and thus o and o.*, stay as they are.

// witnessName is the key under which an item of a FROM clause has the name of the witness to join to it.
const witnessName = "witness"

const keyExcludeList = "exclude_list"

// hasTime reports whether an item of a FROM clause is a metric whose columns have their own names.
func (t *translation) hasTime(item node) bool {
	return item.text(keyType) == typeTable && inMetricSchema(item) && len(item.list(keyColumnNameAlias)) == 0 &&
		!t.withNames[strings.ToLower(item.text(keyTableName))] && library().tables[t.catalogName(item)] == ""
}

// mayHaveWitness reports whether the witness of a source stays hidden. DuckDB's #2 and COLUMNS('…') could select it.
func (t *translation) mayHaveWitness(source rowSource) bool {
	return t.hasTime(source.item) || len(findInQuery(source.query, func(n node) bool {
		return n.text(keyClass) == "POSITIONAL_REFERENCE" || (isStar(n) && n.child("expr") != nil)
	})) == 0
}

// witnessOf returns the SQL of a source's witness.
func (t *translation) witnessOf(source rowSource) string {
	if t.hasTime(source.item) {
		return quoteName(aliasOf(source.item)) + "." + quoteName(columnTime)
	}
	if source.item[witnessName] == nil {
		t.witnesses++
		source.item[witnessName] = "\x01found" + strconv.Itoa(t.witnesses) // no tag has a control character
	}
	return quoteName(source.item.text(witnessName))
}

// joinWitnesses adds the witnesses that expressions refer to, and excludes them from each *.
func (t *translation) joinWitnesses(parsed node) error {
	if t.witnesses == 0 {
		return nil
	}
	for _, query := range parsed.find(func(n node) bool { return n.text(keyType) == typeSelect }) {
		for _, item := range findInQuery(query, func(n node) bool { return n[witnessName] != nil }) {
			name := item.text(witnessName)
			delete(item, witnessName)
			template, err := t.renderer.template(
				fmt.Sprintf("FROM item JOIN (SELECT 1 AS %[1]s) %[1]s ON true", quoteName(name)))
			if err != nil {
				return err
			}
			join := template.top().child(keyFromTable)
			join[keyLeft] = map[string]any(maps.Clone(item))
			clear(item)
			maps.Copy(item, join)
			excludeFromStars(query, name)
		}
	}
	return nil
}

func excludeFromStars(query node, name string) {
	// A star in the modifiers, as in ORDER BY ALL, means the columns of the result.
	clauses := node{keySelectList: query[keySelectList], keyWhereClause: query[keyWhereClause]}
	for _, star := range findInQuery(clauses, isStar) {
		if star.text(keyRelationName) == "" {
			star[keyExcludeList] = append(star.list(keyExcludeList), name)
		}
	}
}

// findInQuery returns the descendants of n that match, except for those in other SELECTs.
func findInQuery(n node, matches func(node) bool) (found []node) {
	n.each(func(child node) {
		if matches(child) {
			found = append(found, child)
		}
		if child.text(keyType) != typeSelect {
			found = append(found, findInQuery(child, matches)...)
		}
	})
	return found
}
