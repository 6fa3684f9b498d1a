package duck

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// written is a statement before the translation of its tree.
//
// DuckDB names a column after its expression, and spells the type of a cast in one way when it parses SQL and in another
// when it renders a tree. Programs rely on these names, so a fixed set of expressions has the rendered spelling, and all
// others have the parser's, whatever is translated.
type written struct {
	sql     string
	tree    node
	rounded map[string]bool // the positions of the overloads that round ties
	divides bool            // the statement has a division of integers
}

var (
	renderedFunctions = setOf(
		`~* !~* regexp_full_match array_lower array_upper current_schemas current_setting format_type
		parse_ident pg_database_size pg_encoding_to_char pg_get_expr pg_get_userbyid pg_size_pretty pg_table_size
		quote_ident sign version`,
	)
	renderedWithDivisions = setOf("/ round trunc sum avg")

	quotedType = regexp.MustCompile(
		` AS (DOUBLE|DATE|BLOB|TINYINT|HUGEINT|U[A-Z]+|TIME[A-Z]*(?:_[A-Z]+| WITH TIME ZONE))([)\[])`)
	decimalType = regexp.MustCompile(`DECIMAL\(\d+,`)
	limitedType = regexp.MustCompile(quoteName(typeLimitedText) + `(\(\d+\))`)
)

// record notes a call that an overload replaces.
func (w *written) record(call node) {
	switch at := call.text(position); call.text(overload) {
	case "/(int, int)", "sum(int)":
		w.divides = true
	case "round(float)", "::int(numeric)", "::int(epoch)":
		w.rounded[at] = at != ""
	}
}

// hasRenderedName reports whether the columns that contain n have the rendered spelling.
func (w *written) hasRenderedName(n node) bool {
	switch name, first, second := n.text(keyFunctionName), n.item(keyChildren, 0), n.item(keyChildren, 1); {
	case isParameter(n), w.rounded[n.text(position)], renderedFunctions[name], w.divides && renderedWithDivisions[name],
		castsTo(n, "REGCLASS", "REGTYPE"):
		return true
	case name == "round":
		return hasCast(first, typeNumeric) || (second != nil && hasCast(first, "DOUBLE"))
	case name == "date_part":
		return extraction(n) != ""
	case isSeries(n):
		return slices.ContainsFunc(nodes(n.list(keyChildren)), func(n node) bool { return stringOf(n) != "" })
	case patternOperators[name] != "":
		return mayEscape(second)
	default:
		return aggregateFunctions[name] && hasCast(first, typeNumeric, "TIMESTAMP")
	}
}

// restoreNames undoes what the translation has done to the generated names of a result's columns.
func (r *run) restoreNames(columns []column) error {
	w := &r.written
	isDouble := func(n node) bool { return valueType(n) == "DOUBLE" } // 1e3 is rendered as a cast
	namesCast := func(c column) bool { return strings.Contains(c.name, "CAST(") }
	if w.tree == nil || (!slices.ContainsFunc(columns, namesCast) && len(w.tree.find(isDouble)) == 0) {
		return nil
	}
	limited := "VARCHAR"
	// The translation may have dropped a call that is not allowed, which must not reach the binder.
	if len(w.tree.find(w.rendersStatement)) == 0 && r.db.rejectCalls(w.tree) == nil {
		parsed, err := r.db.describe(strings.ReplaceAll(w.sql, typeLimitedText, limited))
		if err == nil && len(parsed) == len(columns) {
			for i := range columns {
				columns[i].name = parsed[i].name
			}
			return nil
		}
		limited += "$1"
	}
	var items []node
	w.tree.walk(func(n node) { items = append(items, nodes(n.list(keySelectList))...) })
	names := map[string]string{}
	for _, item := range slices.DeleteFunc(items, func(n node) bool { return !isUnnamed(n) }) {
		rendered, errName := r.renderer.name(item)
		parsed, errSQL := r.renderer.expression(item)
		if err := cmp.Or(errName, errSQL); err != nil {
			return err
		}
		rendered = limitedType.ReplaceAllString(rendered, "VARCHAR")
		parsed = limitedType.ReplaceAllString(parsed, limited)
		parsed = decimalType.ReplaceAllString(quotedType.ReplaceAllString(parsed, ` AS "$1"$2`), "$0 ")
		if len(item.find(w.hasRenderedName)) > 0 {
			names[parsed] = rendered
		} else {
			names[rendered] = parsed
		}
	}
	for i, c := range columns {
		columns[i].name = cmp.Or(names[c.name], c.name)
	}
	return nil
}

// rendersStatement reports whether n gives the other columns the parser's names for the rendered statement, rather than
// for the client's text.
func (w *written) rendersStatement(n node) bool {
	return w.hasRenderedName(n) || isSeries(n) || isUnlocated(n) ||
		library().tables[new(translation).catalogName(n)] != ""
}
