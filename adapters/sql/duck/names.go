package duck

import (
	"cmp"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// A column without an alias is named after its expression. DuckDB's spelling changes with its version, and programs
// rely on the names, so they are generated here.

// style is a spelling of names. They differ in the types of casts, in some constants, and in lambdas.
type style int

const (
	asWritten  style = iota // of an expression in the client's statement
	asRendered              // of one that is translated, or has a parameter
	asReparsed              // of the other expressions of such a statement
	notYet                  // the expression gets no name in this step
)

// namer spells expressions.
type namer struct {
	renderer *renderer
	text     string // from which they were parsed
	style    style
	err      error
}

// nameOf returns the name of a column for an expression that was parsed from text.
func (r *renderer) nameOf(expression node, text string, s style) (string, error) {
	m := &namer{renderer: r, text: text, style: s}
	name := m.name(expression)
	return name, m.err
}

// nameResults gives an alias to each column that DuckDB may name in another way, and reports whether there is one. An
// expression that cannot be spelled keeps DuckDB's name.
func (r *run) nameResults(parsed node, text string, styleOf func(item node) style) (named bool) {
	m := &namer{text: text}
	var visit func(node)
	visit = func(n node) {
		for _, item := range namedItems(n) {
			if !isUnnamed(item) || !isNamedAfterItself(item) || !item.contains(m.isUnsettled) {
				continue
			}
			s := styleOf(item)
			if name, err := r.renderer.nameOf(item, text, s); err == nil && s != notYet {
				item[keyAlias], named = name, true
			}
		}
		if n[keyClass] == nil { // the columns of a subquery in an expression do not show
			n.each(visit)
		}
	}
	visit(parsed)
	return named
}

// namedItems returns the expressions of a node that give columns their names.
func namedItems(n node) []node {
	if aggregates := n.list("aggregates"); len(aggregates) > 1 { // of PIVOT
		return nodes(aggregates)
	}
	return nodes(n.list(keySelectList))
}

// isNamedAfterItself reports whether an item names a column. #1, stars, * LIKE '…' and COLUMNS(…) keep the names of theirs.
func isNamedAfterItself(item node) bool {
	if item.text(keyType) == "OPERATOR_NOT" && isStar(item.item(keyChildren, 0).item(keyChildren, 0)) {
		return false
	}
	filtersStar := isStar(item.item(keyChildren, 0)) && item.text(keyFunctionName) != "count"
	return !isStar(item) && !filtersStar && item.text(keyClass) != "POSITIONAL_REFERENCE" &&
		!item.contains(func(n node) bool { return n[keyColumns] == true })
}

// isUnsettled reports whether DuckDB may spell a part of an expression in another way than the namer.
func (m *namer) isUnsettled(n node) bool {
	switch name := n.text(keyFunctionName); n.text(keyClass) {
	case "", "COMPARISON", "CONJUNCTION", "CASE", "BETWEEN":
		return false
	case typeColumn:
		return slices.ContainsFunc(n.list(keyColumnNames), func(part any) bool {
			return laterKeywords[foldCase(fmt.Sprint(part))]
		})
	case "CONSTANT":
		spelled := m.literal(n.child(keyValue))
		return spelled == "" || !strings.HasPrefix(m.text[min(max(0, startOf(n)), len(m.text)):], spelled) ||
			beginsWith(m.text, startOf(n)+len(spelled), ".")
	case "OPERATOR":
		return n.text(keyType) == "OPERATOR_NOT"
	case "FUNCTION", "WINDOW":
		return m.isSyntax(n) || respelledFunctions[name] || n[countedRows] != nil || n.text(keySchema) != "" ||
			(n[keyIsOperator] == true && len(n.list(keyChildren)) != 2)
	}
	return true
}

var (
	// laterKeywords are DuckDB's keywords that keywords.txt lacks.
	laterKeywords = setOf(`approx connect destroy disconnect distance exact nearest register resource resources secure
		similarity tuple`)
	respelledTypes     = setOf("BOOLEAN DOUBLE")
	respelledFunctions = setOf("if list factorial first_value last_value regexp_full_match")
)

//go:embed keywords.txt
var keywordsText string

var keywords = sync.OnceValue(func() map[string]bool {
	_, words, _ := strings.Cut(keywordsText, "\n")
	return setOf(words)
})

var plainIdentifier = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// identifier returns a name, in quotes if it needs them.
func identifier(name any) string {
	text := fmt.Sprint(name)
	if plainIdentifier.MatchString(text) && !keywords()[foldCase(text)] {
		return text
	}
	return quoteName(text)
}

// comparisonNames has the operator of each comparison, and that of its negation.
var comparisonNames = map[string][2]string{
	compareEqual: {"=", "!="}, "COMPARE_NOTEQUAL": {"!=", "="}, compareLess: {"<", ">="}, compareGreater: {">", "<="},
	compareLessOrEqual: {"<=", ">"}, compareGreaterOrEqual: {">=", "<"},
	"COMPARE_DISTINCT_FROM":     {"IS DISTINCT FROM", "IS NOT DISTINCT FROM"},
	"COMPARE_NOT_DISTINCT_FROM": {"IS NOT DISTINCT FROM", "IS DISTINCT FROM"},
}

func (m *namer) name(n node) string {
	operands := nodes(n.list(keyChildren))
	switch kind := n.text(keyType); kind {
	case typeColumn:
		return m.join(n.list(keyColumnNames), ".")
	case "VALUE_CONSTANT":
		return m.constant(n)
	case "OPERATOR_CAST":
		return m.cast(n)
	case "FUNCTION":
		return m.call(n, operands)
	case "OPERATOR_NOT":
		return m.negation(operands[0])
	case "OPERATOR_COALESCE":
		return "COALESCE(" + joined(operands, m.name) + ")"
	case "LAMBDA":
		return m.lambda(n)
	case "STAR": // as in count(DISTINCT o.*)
		if table := n.text(keyRelationName); table != "" && n[keyColumns] != true {
			return table + ".*"
		}
		return m.byEngine(n)
	default:
		if comparisonNames[kind][0] != "" {
			return m.comparison(n, 0)
		}
		return m.byEngine(n)
	}
}

func (m *namer) join(names []any, separator string) string {
	parts := make([]string, len(names))
	for i, name := range names {
		parts[i] = identifier(name)
	}
	return strings.Join(parts, separator)
}

func (m *namer) comparison(n node, negations int) string {
	operator := comparisonNames[n.text(keyType)][negations%2]
	return "(" + m.name(n.child(keyLeft)) + " " + operator + " " + m.name(n.child(keyRight)) + ")"
}

// negation spells NOT n, which merges with comparisons, IN, and the operators for patterns.
func (m *namer) negation(n node) string {
	inner, negations := n, 1
	for ; inner.text(keyType) == "OPERATOR_NOT"; negations++ {
		inner = inner.item(keyChildren, 0)
	}
	operands := nodes(n.list(keyChildren))
	switch name := n.text(keyFunctionName); {
	case comparisonNames[inner.text(keyType)][0] != "":
		return m.comparison(inner, negations)
	case n.text(keyType) == "COMPARE_IN":
		return "(" + m.name(operands[0]) + " NOT IN (" + joined(operands[1:], m.name) + "))"
	case isCaseless(n) && beginsWith(m.text, startOf(n), "!"):
		return "(" + m.name(operands[0]) + " !~* " + m.name(operands[1]) + ")"
	case strings.HasSuffix(name, "like_escape") && followsWord(m.text, startOf(n), "not"):
		return "main.not_" + name + "(" + joined(operands, m.name) + ")"
	}
	return "(NOT " + m.name(n) + ")"
}

func followsWord(text string, at int, word string) bool {
	return at >= 0 && at <= len(text) && beginsWith(text, len(strings.TrimRight(text[:at], " \t\r\n"))-len(word), word)
}

// isCaseless reports whether a call was written as ~* or !~*, for which the parser adds the option i.
func isCaseless(call node) bool {
	option := call.item(keyChildren, 2)
	return call.text(keyFunctionName) == "regexp_full_match" && option != nil && option.number(keyQueryLocation) < 0
}

func (m *namer) lambda(n node) string {
	parameters, body := n.child("lhs"), m.name(n.child(keyExpr))
	switch isKeyword, several := n.text("syntax_type") == "LAMBDA_KEYWORD", nodes(parameters.list(keyChildren)); {
	case isKeyword && m.style == asWritten && several != nil:
		return "(lambda " + joined(several, m.name) + ": " + body + ")"
	case isKeyword && m.style == asWritten:
		return "(lambda " + m.name(parameters) + ": " + body + ")"
	case isKeyword && several != nil:
		return `("row"(` + joined(several, m.name) + ") -> " + body + ")"
	}
	return "(" + m.name(parameters) + " -> " + body + ")"
}

// Calls that are written as syntax have the schema main in their names. keywordFunctions are so unless they are quoted.
var (
	keywordFunctions = setOf("row trim substring position overlay")
	syntaxFunctions  = setOf(`timezone list_value struct_pack struct_extract map ltrim rtrim list_apply list_filter
		like_escape ilike_escape overlaps`)
)

func (m *namer) isSyntax(call node) bool {
	name, at := call.text(keyFunctionName), startOf(call)
	_, isOperator := spanOf(call)
	switch {
	case call.text(keySchema) != "", m.text == "", beginsWith(m.text, at, `"`) && !isOperator:
		return false
	case at < 0 && len(call.list(keyChildren)) == 0: // the empty list of ARRAY(SELECT …)
		return false
	case keywordFunctions[name]:
		return !beginsWith(m.text, at-1, ".")
	}
	isCall := beginsWith(m.text, at, name) && strings.HasPrefix(strings.TrimSpace(m.text[at+len(name):]), "(")
	return syntaxFunctions[name] && (isOperator || !isCall)
}

func (m *namer) call(n node, arguments []node) string {
	name, at, orders := n.text(keyFunctionName), startOf(n), nodes(n.child(keyOrderBys).list(keyOrders))
	switch isOperator := n[keyIsOperator] == true; {
	case isOperator && len(arguments) == 1:
		return name + "(" + m.name(arguments[0]) + ")"
	case isOperator && len(arguments) == 2:
		return "(" + m.name(arguments[0]) + " " + name + " " + m.name(arguments[1]) + ")"
	case isCaseless(n):
		return "(" + m.name(arguments[0]) + " ~* " + m.name(arguments[1]) + ")"
	case name == "factorial" && beginsWith(m.text, at, "!"):
		return "((" + m.name(arguments[0]) + ")!)"
	case name == "if" && len(arguments) == 3:
		return "CASE  WHEN (" + m.name(arguments[0]) + ") THEN (" + m.name(arguments[1]) + ") ELSE " +
			m.name(arguments[2]) + " END"
	case name == "substring" && len(arguments) == 3 && startOf(arguments[1]) < 0: // substring(s FOR n)
		return `main."substring"(` + m.name(arguments[0]) + ", 1, CAST(" + m.name(arguments[2]) + " AS INTEGER))"
	case name == "list" && len(orders) == 1 && len(arguments) == 1 &&
		m.name(orders[0].child(keyExpression)) == m.name(arguments[0]):
		return fmt.Sprintf("list_sort(%s, '%s', '%s')", m.plainCall(n, arguments, nil), orders[0].text(keyType),
			strings.ReplaceAll(orders[0].text("null_order"), " ", "_"))
	}
	return m.plainCall(n, arguments, orders)
}

var orderNames = map[string]string{
	"ASCENDING": " ASC", "DESCENDING": " DESC", "NULLS FIRST": " NULLS FIRST", "NULLS LAST": " NULLS LAST",
}

func (m *namer) plainCall(n node, arguments, orders []node) string {
	path := slices.DeleteFunc([]any{n["catalog"], n[keySchema], n[keyFunctionName]}, func(part any) bool {
		return part == ""
	})
	name := m.join(path, ".") + "("
	if m.isSyntax(n) {
		name = "main." + name
	}
	if n[keyDistinct] == true {
		name += "DISTINCT "
	}
	name += joined(arguments, func(argument node) string {
		if alias := argument.text(keyAlias); alias != "" {
			return identifier(alias) + " := " + m.name(argument)
		}
		return m.name(argument)
	})
	if len(orders) > 0 && len(arguments) == 0 {
		name += ") WITHIN GROUP ("
	}
	if len(orders) > 0 {
		name += " ORDER BY " + joined(orders, func(order node) string {
			return m.name(order.child(keyExpression)) + orderNames[order.text(keyType)] +
				orderNames[strings.ReplaceAll(order.text("null_order"), "_", " ")]
		})
	}
	if filter := n.child(keyFilter); filter != nil {
		return name + ") FILTER (WHERE " + m.name(filter) + ")"
	}
	return name + ")"
}

var placeholder = regexp.MustCompile("\"\x01(\\d+)\"")

// byEngine has DuckDB spell an expression, in which placeholders stand for the operands and the joins.
func (m *namer) byEngine(expression node) string {
	expression = expression.clone()
	for _, name := range []string{"first", "last"} {
		if expression.text(keyFunctionName) == name+"_value" && !beginsWith(m.text, startOf(expression), name+"_") {
			expression[keyFunctionName] = name
		}
	}
	return m.withPlaceholders(expression, m.renderer.deserializeExpression)
}

func (m *namer) withPlaceholders(n node, deserialize func(node) (string, error)) string {
	var names []string
	var replace func(node)
	replace = func(part node) {
		template := fmt.Sprintf("\"\x01%d\"", len(names))
		switch {
		case part.text(keyType) == "JOIN":
			names = append(names, m.joinName(part))
			parsed, err := m.renderer.template("FROM " + template)
			if m.err = cmp.Or(m.err, err); err == nil {
				part.replaceWith(parsed.top().child(keyFromTable))
			}
		case part.text(keyType) == typeTableFunction:
			part.child(keyFunction).each(replace)
		case part[keyClass] == nil, isStar(part), part.text(keyClass) == "CONSTANT" && !respelledTypes[valueType(part)]:
			part.each(replace)
		default:
			names = append(names, m.name(part))
			part.replaceWith(
				node{keyClass: typeColumn, keyType: typeColumn, keyColumnNames: []any{template[1 : len(template)-1]}},
			)
		}
	}
	if n.text(keyType) == typeTableFunction {
		replace(n)
	} else {
		n.each(replace)
	}
	sql, err := deserialize(n)
	m.err = cmp.Or(m.err, err)
	return placeholder.ReplaceAllStringFunc(
		strings.ReplaceAll(sql, ") (SELECT ", ")(SELECT "),
		func(found string) string {
			var i int
			if _, err := fmt.Sscan(found[2:len(found)-1], &i); err != nil || i >= len(names) {
				return found
			}
			return names[i]
		},
	)
}

// joinName spells an item of a FROM clause. Joins have no brackets.
func (m *namer) joinName(item node) string {
	if item.text(keyType) != "JOIN" {
		return m.withPlaceholders(item.clone(), m.renderer.deserializeTable)
	}
	operator := item.text(keyJoinType) + " JOIN "
	switch kind := item.text(keyRefType); {
	case item["is_implicit"] == true:
		operator = ", "
	case kind == "CROSS", kind == "POSITIONAL":
		operator = kind + " JOIN "
	case kind != "REGULAR":
		operator = kind + " " + operator
	}
	name := m.joinName(item.child(keyLeft)) + " " + operator + m.joinName(item.child(keyRight))
	if condition := item.child(keyCondition); condition != nil {
		return name + " ON (" + m.name(condition) + ")"
	}
	if using := item.list(keyUsingColumns); len(using) > 0 {
		return name + " USING (" + m.join(using, ", ") + ")"
	}
	return name
}
