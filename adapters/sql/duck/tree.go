package duck

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// treeFormat is the storage version in whose format DuckDB writes syntax trees. Files of that version contain such
// trees, so the format outlives the parser.
const treeFormat = "v1.5.0"

// shapes maps the kinds of nodes that this package knows to the keys that it needs of them.
type shapes map[string][]string

var (
	expressionShapes = shapes{
		"BETWEEN": {
			keyInput,
			keyLower,
			keyUpper,
		},
		"CASE":                 {keyCaseChecks, keyElseExpr},
		"CAST":                 {keyChild, keyCastType},
		"COLLATE":              {keyChild},
		typeColumn:             {keyColumnNames},
		"COMPARISON":           {keyLeft, keyRight},
		"CONJUNCTION":          {keyChildren},
		"CONSTANT":             {keyValue},
		"DEFAULT":              nil,
		"LAMBDA":               {"lhs", keyExpr},
		"FUNCTION":             {keyFunctionName, keyChildren, keyOrderBys, keyFilter},
		"OPERATOR":             {keyChildren},
		"PARAMETER":            {keyIdentifier},
		"POSITIONAL_REFERENCE": nil,
		"STAR":                 {keyRelationName},
		"SUBQUERY":             {keySubquery},
		"TYPE":                 {"type_name"},
		"WINDOW":               {keyFunctionName, keyChildren, keyOrders, keyArgOrders, keyStart, keyEnd},
	}
	queryShapes = shapes{
		typeSelect:           {keySelectList, keyFromTable, keyWhereClause, keyGroupExpressions, keyHaving},
		"SET_OPERATION_NODE": {keyChildren}, "RECURSIVE_CTE_NODE": {keyCTEName, keyLeft, keyRight},
	}
	tableShapes = shapes{
		typeTable: {keyTableName, keySchemaName}, typeTableFunction: {keyFunction}, "SUBQUERY": {keySubquery},
		"JOIN": {keyLeft, keyRight, keyJoinType, keyRefType}, typePivot: {"pivots"}, typeShow: {keyShowType},
		"EXPRESSION_LIST": nil, "EMPTY": nil,
	}
)

// errUnknownShape is the cause of the errors for a tree or a plan that this package cannot read.
var errUnknownShape = errors.New("unknown kind of node")

// check returns an error unless a node is of a known kind, and has its keys.
func (s shapes) check(n node, kind string) error {
	keys, known := s[kind]
	if lacks := slices.IndexFunc(keys, func(key string) bool { _, has := n[key]; return !has }); lacks >= 0 {
		known = false
		kind += " without " + keys[lacks]
	}
	if known {
		return nil
	}
	return fault.Wrap(errUnknownShape, fault.Unsupported, CodeInvalid,
		"the statement has a construct that is not supported: "+kind)
}

// mustRender is the key that marks a statement whose text has another meaning in DuckDB than its tree.
const mustRender = "must_render"

// readTree checks the syntax tree of text, and gives it the form on which the rest of this package relies.
func readTree(text string, parsed node) (err error) {
	parsed.walk(func(n node) {
		_, isQuery := n[keyCTEMap]
		_, isTable := n[keySample]
		switch {
		case n[keyClass] != nil:
			err = cmp.Or(err, expressionShapes.check(n, n.text(keyClass)))
			if readExpression(text, n) {
				parsed[mustRender] = true
			}
		case isQuery:
			err = cmp.Or(err, queryShapes.check(n, n.text(keyType)))
		case isTable:
			err = cmp.Or(err, tableShapes.check(n, n.text(keyType)))
			if call := n.child(keyFunction); call != nil {
				call[keyQueryLocation] = n[keyQueryLocation]
			}
		}
	})
	separateOffsets(text, parsed)
	return err
}

// The keys under which an expression has what only its text shows.
const (
	writtenAsCall = "written_as_call" // date(time)
	countedRows   = "counted_rows"    // the o of count(o.*)
)

// readExpression records what the parser does not tell apart. It reports whether the meaning has changed.
func readExpression(text string, n node) (changed bool) {
	at, first := n.number(keyQueryLocation), n.item(keyChildren, 0)
	switch name := n.text(keyFunctionName); {
	case name == "date_part" && beginsWith(text, at, "extract"):
		n[keySchema] = "main" // see isExtract
		unit := strings.Replace(strings.Replace(foldCase(stringOf(first)), "ries", "ry", 1), "nnia", "nnium", 1)
		if unit = strings.TrimSuffix(unit, "s"); unitKeywords[unit] &&
			!beginsWith(text, first.number(keyQueryLocation), "'") {
			first.child(keyValue)[keyValue] = unit
		}
	case name == "count" && isStar(first) && first[keyColumns] != true && n[keyDistinct] != true:
		// It counts all rows, and not only those that an outer join has found.
		n[countedRows], n[keyChildren] = first[keyRelationName], []any{}
		if n.text(keyClass) == "FUNCTION" {
			n[keyFunctionName] = "count_star"
		}
		return true
	case strings.HasSuffix(name, "like_escape"): // LIKE … ESCAPE is rendered as a call
		n[keyIsOperator] = false
	case castsTo(n, "DATE") && beginsWith(text, at, "date"):
		n[writtenAsCall] = true
	}
	return false
}

var unitKeywords = setOf(
	"microsecond millisecond second minute hour day week month quarter year decade century millennium")

// beginsWith reports whether text has a word at an offset, which may be -1.
func beginsWith(text string, at int, word string) bool {
	return at >= 0 && at+len(word) <= len(text) && sameName(text[at:at+len(word)], word)
}

// describeInsteadOfShow turns SHOW cpu into DESCRIBE cpu. DuckDB would show a setting if no table has the name.
func (i *instance) describeInsteadOfShow(parsed node) error {
	for _, show := range parsed.find(func(n node) bool { return n.text(keyShowType) == "SHOW" }) {
		described, err := i.parse("DESCRIBE t")
		if err != nil {
			return err
		}
		item := described.top().child(keyFromTable)
		table := item.child(keyQuery).child(keyFromTable)
		for _, key := range []string{keyCatalogName, keySchemaName, keyTableName} {
			table[key] = show.text(key)
		}
		show.replaceWith(item)
		parsed[mustRender] = true
	}
	return nil
}

// An offset identifies an expression, by which it is found in a plan. DuckDB gives most operators the offset of their
// first operand, and none to the inner ones of a chain such as a * b * c, or to the string of DATE '…'.
const (
	// spanKey is the key under which an expression has a span, if DuckDB knows it by another offset than its own.
	spanKey = "span"
	// noOffset is DuckDB's value for the absence of one.
	noOffset = json.Number("18446744073709551615")
)

// span is where DuckDB has an expression in the text.
type span struct {
	start  int // -1 if plans do not locate it
	inside int // an offset in it that lies beyond its first operand
}

func spanOf(n node) (s span, moved bool) {
	s, moved = n[spanKey].(span)
	return s, moved
}

func setOffset(n node, at int) { n[keyQueryLocation] = json.Number(strconv.Itoa(at)) }

// separateOffsets gives each expression in n an offset of its own, and returns the least one that DuckDB gave to any.
func separateOffsets(text string, n node) (least int) {
	var starts []int // of the operands
	n.each(func(operand node) {
		if start := separateOffsets(text, operand); start < math.MaxInt {
			starts = append(starts, start)
		}
	})
	slices.Sort(starts)
	least = append(starts, math.MaxInt)[0]
	own, literal := n.number(keyQueryLocation), n.child(keyChild)
	isChained := own < 0 && (n[keyIsOperator] == true || isAtTimeZone(n))
	switch {
	case n[keyClass] == nil:
		return least
	case (own == least || isChained) && len(starts) > 1 && starts[1] > least && starts[1] < len(text):
		n[spanKey] = span{start: own, inside: starts[1]}
		setOffset(n, len(strings.TrimRight(text[:starts[1]], " \t\r\n("))-1) // the end of the operator
	case own == least && n.text(keyType) == "OPERATOR_NOT": // NOT IN, NOT BETWEEN and !~
		n[spanKey] = span{start: own, inside: n.item(keyChildren, 0).number(keyQueryLocation)}
		n[keyQueryLocation] = noOffset
	case own >= 0 && literal.text(keyClass) == "CONSTANT" && literal.number(keyQueryLocation) < 0:
		literal[spanKey] = span{start: -1}
		setOffset(literal, own+1)
	}
	if own < 0 {
		return least
	}
	return min(own, least)
}

// startOf returns the offset at which DuckDB reports an error in an expression.
func startOf(n node) int {
	if s, moved := spanOf(n); moved {
		return s.start
	}
	return n.number(keyQueryLocation)
}

// userType is a type that only the binder knows, such as JSON or one of PostgreSQL's dialect.
type userType struct {
	name      string // "" for the built-in types
	modifiers []node // constants, such as the n of name(n)
}

func userTypeOf(kind node) userType {
	expression := kind.child(keyTypeInfo).child(keyExpr)
	return userType{name: expression.text("type_name"), modifiers: nodes(expression.list(keyChildren))}
}

// modifier returns the n of name(n), or -1.
func (t userType) modifier() int {
	if len(t.modifiers) == 0 {
		return -1
	}
	return t.modifiers[0].child(keyValue).number(keyValue)
}

// elementType returns the innermost type of a list or an array, and any other type itself. Plans write types alike.
func elementType(kind node) node {
	for kind.text(keyID) == "LIST" || kind.text(keyID) == "ARRAY" {
		kind = kind.child(keyTypeInfo).child("child_type")
	}
	return kind
}

// scaleOf returns the decimals that a type or its elements keep, if they are integers or decimals.
func scaleOf(kind node) (scale int, isExact bool) {
	switch kind = elementType(kind); kind.text(keyID) {
	case "DECIMAL":
		return max(0, kind.child(keyTypeInfo).number(keyScale)), true
	case "UBIGINT", "HUGEINT", "UHUGEINT", "BIGNUM":
		return 0, true
	}
	return 0, integerTypes[kind.text(keyID)]
}

// pivotValues returns the expressions in an entry of the list of a PIVOT with this many expressions. It returns none if
// the entry has only names, which stand for their text.
func pivotValues(entry node, width int) []node {
	switch values := entry.child(keyStarExpr); {
	case values == nil:
		return nil
	case width > 1:
		return nodes(values.list(keyChildren))
	default:
		return []node{values}
	}
}
