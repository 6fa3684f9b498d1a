package duck

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// written is a statement before the translation of its tree.
//
// Programs rely on the generated names of columns, so a fixed set of expressions has the style asRendered, and all others
// have asWritten or asReparsed, whatever is translated.
type written struct {
	sql     string
	tree    node
	rounded map[string]bool // the positions of the overloads that round ties
	divides bool            // the statement has a division of integers
}

var (
	renderedFunctions = setOf(
		`regexp_full_match array_lower array_upper current_schemas current_setting format_type
		parse_ident pg_database_size pg_encoding_to_char pg_get_expr pg_get_userbyid pg_size_pretty pg_table_size
		quote_ident sign version`,
	)
	renderedWithDivisions = setOf("/ round trunc sum avg")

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
		castsTo(n, "REGCLASS", "REGTYPE", typeRoundedInstant):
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

// restoreNames gives the generated names of a result's columns their styles. The translation has left them asRendered.
func (r *run) restoreNames(columns []column) (err error) {
	w := &r.written
	spell := func(item node, s style, limited string) string {
		name, errName := r.renderer.nameOf(item, w.sql, s)
		err = cmp.Or(err, errName)
		return limitedType.ReplaceAllString(name, limited)
	}
	others := sync.OnceValues(r.styleOfOthers)
	names := map[string]string{}
	w.tree.walk(func(n node) {
		for _, item := range nodes(n.list(keySelectList)) {
			if !isUnnamed(item) || !item.contains(hasStyles) {
				continue
			}
			current := spell(item, asRendered, "VARCHAR")
			switch {
			case !slices.ContainsFunc(columns, func(c column) bool { return c.name == current }),
				item.contains(w.hasRenderedName):

			case spell(item, asWritten, "$0") == spell(item, asReparsed, "VARCHAR"):
				names[current] = spell(item, asWritten, "")
			default:
				s, limited := others()
				names[current] = spell(item, s, limited)
			}
		}
	})
	for i, c := range columns {
		columns[i].name = cmp.Or(names[c.name], c.name)
	}
	return err
}

// hasStyles reports whether the styles differ for a part of an expression.
func hasStyles(n node) bool {
	class := n.text(keyClass)
	return class == "CAST" || class == "LAMBDA" || (class == "CONSTANT" && !isInteger(n) && stringOf(n) == "")
}

// styleOfOthers returns the style of the columns without hasRenderedName, and the replacement for limitedType.
func (r *run) styleOfOthers() (_ style, limited string) {
	w := &r.written
	// The translation may have dropped a call that is not allowed, which must not reach the binder.
	if len(w.tree.find(w.rendersStatement)) > 0 || r.db.rejectCalls(w.tree) != nil {
		return asReparsed, "VARCHAR"
	}
	if _, err := r.describe(strings.ReplaceAll(w.sql, typeLimitedText, "VARCHAR")); err != nil {
		return asReparsed, "VARCHAR$1"
	}
	return asWritten, "VARCHAR$1"
}

// isTypedLiteral reports whether n is a literal such as timestamp '…'.
func isTypedLiteral(n node) bool {
	return castsTo(n, "TIMESTAMP", "DOUBLE", "FLOAT") && n.child(keyChild)[spanKey] != nil &&
		stringOf(n.child(keyChild)) != ""
}

// rendersStatement reports whether n gives the other columns the style asReparsed.
func (w *written) rendersStatement(n node) bool {
	return w.hasRenderedName(n) || isSeries(n) || isTypedLiteral(n) ||
		library().tables[new(translation).catalogName(n)] != ""
}
