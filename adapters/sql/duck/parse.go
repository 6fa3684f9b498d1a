package duck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// node is a node of a parsed statement, as json_serialize_sql returns it.
type node map[string]any

func (n node) text(name string) string {
	text, _ := n[name].(string)
	return text
}

func (n node) child(name string) node {
	child, _ := n[name].(map[string]any)
	return child
}

func (n node) list(name string) []any {
	list, _ := n[name].([]any)
	return list
}

func nodes(list []any) (nodes []node) {
	for _, one := range list {
		n, _ := one.(map[string]any)
		nodes = append(nodes, n)
	}
	return nodes
}

// item returns an element of a list, or nil.
func (n node) item(name string, i int) node {
	if list := n.list(name); i < len(list) {
		item, _ := list[i].(map[string]any)
		return item
	}
	return nil
}

// number returns an index or an offset, or -1 if there is none.
func (n node) number(name string) int {
	text, _ := n[name].(json.Number)
	number, err := strconv.Atoi(string(text))
	if err != nil {
		return -1
	}
	return number
}

// each calls visit for every direct child of n, including those in lists.
func (n node) each(visit func(node)) {
	for _, value := range n {
		eachIn(value, visit)
	}
}

// walk calls visit for n and all its descendants, in a deterministic order.
func (n node) walk(visit func(node)) {
	visit(n)
	parts := make([]string, 0, 16) // on the stack: a statement is walked dozens of times
	for part, value := range n {
		switch value.(type) {
		case map[string]any, []any:
			parts = append(parts, part)
		}
	}
	slices.Sort(parts)
	for _, part := range parts {
		eachIn(n[part], func(child node) { child.walk(visit) })
	}
}

// find returns those of n and its descendants that match.
func (n node) find(matches func(node) bool) (found []node) {
	n.walk(func(part node) {
		if matches(part) {
			found = append(found, part)
		}
	})
	return found
}

// contains reports whether n or a descendant matches.
func (n node) contains(matches func(node) bool) (found bool) {
	found = matches(n)
	n.each(func(part node) { found = found || part.contains(matches) })
	return found
}

// has reports whether n or a descendant has one of the types.
func (n node) has(types ...string) bool {
	return n.contains(func(part node) bool { return slices.Contains(types, part.text(keyType)) })
}

// clone returns a deep copy of a node or a list of nodes.
func clone(value any) any {
	switch v := value.(type) {
	case map[string]any:
		copied := make(map[string]any, len(v))
		for name, part := range v {
			copied[name] = clone(part)
		}
		return copied
	case []any:
		copied := make([]any, len(v))
		for i, part := range v {
			copied[i] = clone(part)
		}
		return copied
	}
	return value
}

func (n node) clone() node {
	copied, _ := clone(map[string]any(n)).(map[string]any)
	return copied
}

// replaceWith replaces n by other in place, keeping the alias of n.
func (n node) replaceWith(other node) {
	alias := n[keyAlias]
	clear(n)
	maps.Copy(n, other)
	n[keyAlias] = alias
}

// top returns the outermost query of a parsed statement.
func (n node) top() node { return nodes(n.list(keyStatements))[0].child(keyNode) }

func eachIn(value any, visit func(node)) {
	switch v := value.(type) {
	case map[string]any:
		visit(v)
	case []any:
		for _, one := range v {
			eachIn(one, visit)
		}
	}
}

var (
	errMultipleStatements = fault.New(fault.Invalid, CodeInvalid, "there are several statements; send one at a time")
	errBitLiteral         = fault.New(fault.Invalid, CodeInvalid,
		"a literal such as b'01' is not supported; write '01'::BIT")
)

// decodeTree decodes the JSON of a statement or a plan.
func decodeTree(serialized string) (node, error) {
	decoder := json.NewDecoder(strings.NewReader(serialized))
	decoder.UseNumber() // some do not fit a float64
	var parsed node
	err := decoder.Decode(&parsed)
	if err != nil && strings.Contains(serialized, "Infinity}") { // DuckDB writes that for 1e999, and JSON lacks it
		return nil, fault.New(fault.Invalid, CodeInvalid, "a number is too large; for infinity write 'inf'::DOUBLE")
	}
	return parsed, err
}

// parse returns the syntax tree of text, which must be a single SELECT statement.
func (i *instance) parse(text string) (node, error) {
	serialized, err := i.parser.serialize.call(text)
	if err != nil {
		return nil, err
	}
	if serialized == "" { // The tree has the raw bytes of b'01', and DuckDB writes no JSON that is not UTF-8.
		return nil, errBitLiteral
	}
	parsed, err := decodeTree(serialized)
	if err != nil {
		return nil, err
	}
	if failed, _ := parsed["error"].(bool); failed {
		if kind := parsed.text(
			"error_type",
		); kind == "not implemented" ||
			kind == "serialization" { // as for DELETE in WITH
			return nil, notSelect(text)
		}
		message := parsed.text(keyErrorMessage) + argumentHint(text)
		return nil, at(fault.New(fault.Invalid, CodeInvalid, message), characterAt(text, parsed.text(position)))
	}
	switch len(parsed.list(keyStatements)) {
	case 0:
		return nil, fault.New(fault.Invalid, CodeInvalid, "there is no statement; send a SELECT")
	case 1:
		return parsed, cmp.Or(checkEscapes(text), readTree(text, parsed), i.describeInsteadOfShow(parsed))
	}
	return nil, errMultipleStatements
}

var unicodeEscape = regexp.MustCompile(`^[Ee]'(?s:[^\\]|\\.)*\\[Uu]`)

// checkEscapes rejects a string such as E'\u00fc', from which DuckDB would only drop the backslash.
func checkEscapes(text string) error {
	if !strings.Contains(text, `\`) {
		return nil
	}
	for token := range pgsql.Tokens(text) {
		if unicodeEscape.MatchString(token.Text) {
			const message = `the escapes \u and \U are not supported; write the character itself, or \\ for a backslash`
			return at(fault.New(fault.Invalid, CodeInvalid, message), characterAt(text, strconv.Itoa(token.Start)))
		}
	}
	return nil
}

var pivotKeyword = regexp.MustCompile(`(?i)\bPIVOT(_WIDER)?\b`)

// notSelect returns the error for a statement that DuckDB does not parse to a SELECT. A PIVOT without a list of values
// is one of them: it first creates a type for the values.
func notSelect(text string) error {
	if pivotKeyword.MatchString(text) {
		const message = "only SELECT is allowed, and PIVOT with a list of the values that become columns: " +
			"PIVOT cpu ON host IN ('a', 'b') USING avg(value) GROUP BY time"
		return fault.New(fault.Invalid, CodeInvalid, message)
	}
	return fault.New(fault.Invalid, CodeInvalid, "this is not a SELECT statement; only those are allowed")
}

// trimTerminator returns a statement without its semicolon and any comments after it, so that it can be a subquery.
func (i *instance) trimTerminator(text string) string {
	if !strings.Contains(text, ";") {
		return text
	}
	const before = "FROM ("
	_, err := i.parse(before + text + "\n)")
	if err == nil {
		return text
	}
	characters := []rune(text)
	end := PositionOf(fault.From(err)) - len(before) - 1
	if end > 0 && end < len(characters) && characters[end] == ';' {
		return string(characters[:end])
	}
	return text
}

// position is the key for a node's 0-based character position in the statement.
const position = "position"

// locate sets the position of n and its descendants. DuckDB reports byte offsets, which characters maps to positions.
func locate(n node, characters []int) {
	if bytes := n.number(keyQueryLocation); bytes >= 0 && bytes < len(characters) {
		n[position] = strconv.Itoa(characters[bytes])
	}
	n.each(func(child node) { locate(child, characters) })
}

// characterAt converts a byte offset in text to a position. It returns "" for anything else.
func characterAt(text, offset string) string {
	bytes, err := strconv.Atoi(offset)
	if err != nil || bytes < 0 {
		return ""
	}
	return strconv.Itoa(utf8.RuneCountInString(text[:min(bytes, len(text))]))
}

// charactersOf returns, for each byte of text, how many characters begin before it.
func charactersOf(text string) []int {
	counts := make([]int, len(text))
	count := 0
	for at := range text {
		counts[at] = count
		count++
	}
	return counts
}

const (
	typeTable  = "BASE_TABLE"
	typeColumn = "COLUMN_REF"
	typeSelect = "SELECT_NODE"
)

var errTooManyTables = fault.Newf(fault.Invalid, CodeInvalid, "the statement names more than %d tables",
	statement.TablesMax)

// tableNames returns the sorted names of all tables in a statement. Some may come from its own WITH clauses.
func tableNames(parsed node) (names []string, err error) {
	var visit func(node)
	visit = func(n node) {
		if n.text(keyType) == typeTable {
			names = append(names, n.text(keyTableName))
		}
		n.each(visit)
	}
	visit(parsed)
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > statement.TablesMax {
		return nil, errTooManyTables
	}
	for i, name := range names {
		for _, other := range names[:i] {
			if strings.EqualFold(name, other) {
				return nil, fault.Newf(fault.Invalid, CodeInvalid,
					"%q and %q differ only in case, which SQL does not distinguish; use one of them in a statement",
					other, name)
			}
		}
	}
	return names, nil
}

// tableCalls returns the items of FROM clauses that call a function.
func tableCalls(parsed node, name string) []node {
	return parsed.find(func(n node) bool {
		return n.text(keyType) == typeTableFunction && sameName(n.child(keyFunction).text(keyFunctionName), name)
	})
}

// namesColumn reports whether a statement, or a part of it, refers to a column.
func namesColumn(part node, name string) bool {
	refers := func(n node) bool { return listsName(n, keyColumnNames, name) || listsName(n, keyUsingColumns, name) }
	return len(part.find(refers)) > 0
}

// listsName reports whether a list of names in n has this one.
func listsName(n node, key, name string) bool {
	return slices.ContainsFunc(n.list(key), func(listed any) bool { return sameName(fmt.Sprint(listed), name) })
}

// withNames returns the names that the WITH clauses of a statement define, in lower case. They may hide tables.
func withNames(parsed node) map[string]bool {
	names := map[string]bool{}
	parsed.walk(func(n node) {
		for _, clause := range nodes(n.child(keyCTEMap).list(keyMap)) {
			names[strings.ToLower(clause.text(keyKey))] = true
		}
	})
	return names
}
