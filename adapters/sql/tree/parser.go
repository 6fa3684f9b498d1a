package tree

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Engine is DuckDB's json_serialize_sql and json_deserialize_sql.
type Engine interface {
	Serialize(sql string) (string, error)
	Deserialize(serialized string) (string, error)
}

// Parser turns SQL into syntax trees. It outlives a statement.
type Parser struct {
	engine    Engine
	hint      func(sql string) string
	templates map[string]*Node // by their SQL, which later statements use again
}

// NewParser returns a parser. hint returns what to add to the syntax error of a statement.
func NewParser(engine Engine, hint func(sql string) string) *Parser {
	return &Parser{engine: engine, hint: hint, templates: map[string]*Node{}}
}

var (
	errMultipleStatements = Invalid("there are several statements; send one at a time")
	errBitLiteral         = Invalid("a literal such as b'01' is not supported; write '01'::BIT")
)

// Parse returns the syntax tree of text, which must be a single SELECT statement. Its nodes have no positions.
func (p *Parser) Parse(text string) (*Node, error) {
	root, _, err := p.parse(text)
	return root, err
}

// parse also reports whether the tree has another meaning than DuckDB gives to the text.
func (p *Parser) parse(text string) (root *Node, changed bool, err error) {
	o, err := p.serialize(text)
	if err != nil {
		return nil, false, err
	}
	var d decoder
	root = d.node("", o)
	root.kind = KindStatement
	if err := cmp.Or(checkEscapes(text), d.err); err != nil {
		return nil, false, err
	}
	root.Walk(func(n *Node) {
		changed = readExpression(text, n) || changed
		if call := n.TableCall(); call != nil {
			call.offset = n.offset
		}
	})
	separateOffsets(text, root)
	for _, show := range root.Find(func(n *Node) bool { return Peek[Show](n).Form == "SHOW" }) {
		changed, err = true, cmp.Or(err, p.describeInstead(show))
	}
	return root, changed, err
}

// serialize returns DuckDB's JSON for a single SELECT statement.
func (p *Parser) serialize(text string) (object, error) {
	serialized, err := p.engine.Serialize(text)
	if err != nil {
		return nil, err
	}
	if serialized == "" { // The tree has the raw bytes of b'01', and DuckDB writes no JSON that is not UTF-8.
		return nil, errBitLiteral
	}
	o, err := decodeJSON(serialized)
	switch kind := o.text("error_type"); {
	case err != nil:
		return nil, err
	case kind == "not implemented", kind == "serialization": // as for DELETE in WITH
		return nil, notSelect(text)
	case o["error"] == true:
		return nil, At(Invalid(o.text("error_message")+p.hint(text)), PositionAt(text, o.text("position")))
	case len(o.list("statements")) == 0:
		return nil, Invalid("there is no statement; send a SELECT")
	case len(o.list("statements")) > 1:
		return nil, errMultipleStatements
	}
	return o, nil
}

// readExpression records what the parser does not tell apart. It reports whether the meaning has changed.
func readExpression(text string, n *Node) (changed bool) {
	switch name, first := n.FunctionName(), n.Arg(0); {
	case name == "date_part" && BeginsWith(text, n.offset, "extract"):
		As[Call](n).Schema = "main"
		unit := strings.Replace(strings.Replace(FoldCase(first.Text()), "ries", "ry", 1), "nnia", "nnium", 1)
		if unit = strings.TrimSuffix(unit, "s"); unitKeywords[unit] && !BeginsWith(text, first.offset, "'") {
			first.SetText(unit)
		}
	case name == "count" && IsStar(first) && !As[Star](first).IsColumns && !As[Call](n).Distinct:
		call := As[Call](n) // It counts all rows, and not only those that an outer join has found.
		call.CountedRows, call.Args = As[Star](first).Table, nil
		if n.Is(KindFunction) {
			call.Name = "count_star"
		}
		return true
	case strings.HasSuffix(name, "like_escape"): // LIKE … ESCAPE is rendered as a call
		As[Call](n).IsOperator = false
	case n.CastsTo("DATE") && BeginsWith(text, n.offset, "date"):
		As[Cast](n).WrittenAsCall = true
	}
	return false
}

var unitKeywords = SetOf(
	"microsecond millisecond second minute hour day week month quarter year decade century millennium")

// describeInstead turns SHOW cpu into DESCRIBE cpu. DuckDB would show a setting if no table has the name.
func (p *Parser) describeInstead(n *Node) error {
	described, err := p.Parse("DESCRIBE t")
	if err != nil {
		return err
	}
	item := described.Query().From()
	show, table := As[Show](n), As[Table](As[Show](item).Query.From())
	table.Catalog, table.Schema, table.Name = show.Catalog, show.Schema, show.Name
	n.ReplaceWith(item)
	return nil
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
			return At(Invalid(message), PositionAt(text, strconv.Itoa(token.Start)))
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
		return Invalid(message)
	}
	return Invalid("this is not a SELECT statement, and SQL is read-only; to store samples, use POST /metrics or " +
		"raftmetrics import")
}

// trimTerminator returns a statement without its semicolon and any comments after it, so that it can be a subquery.
func (p *Parser) trimTerminator(text string) string {
	if !strings.Contains(text, ";") {
		return text
	}
	const before = "FROM ("
	_, err := p.Parse(before + text + "\n)")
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

// These bound the templates that are kept.
const (
	templatesMax     = 128
	templateBytesMax = 256
)

// Template is Parse for a statement that is likely to be needed again. The caller may change the tree.
func (p *Parser) Template(sql string) (*Node, error) {
	if parsed := p.templates[sql]; parsed != nil {
		return parsed.Clone(), nil
	}
	parsed, err := p.Parse(sql)
	if err != nil {
		return nil, fmt.Errorf("parse %q: %w", sql, err)
	}
	if len(p.templates) == templatesMax {
		clear(p.templates)
	}
	if len(sql) <= templateBytesMax {
		p.templates[sql] = parsed.Clone()
	}
	return parsed, nil
}

// ParseExpression returns the tree of an expression, which the caller may change.
func (p *Parser) ParseExpression(sql string) (*Node, error) {
	parsed, err := p.Template("SELECT " + sql)
	if err != nil {
		return nil, err
	}
	return parsed.Query().Items()[0], nil
}

// Substitute returns the tree of an expression, with copies of arguments in place of its parameters.
func (p *Parser) Substitute(sql string, arguments ...*Node) (*Node, error) {
	expression, err := p.ParseExpression(sql)
	if err != nil {
		return nil, err
	}
	for _, parameter := range expression.Find(IsParameter) {
		argument := ItemAt(arguments, ParameterNumber(parameter)-1)
		if argument == nil {
			return nil, Invalid("a function is called with too few arguments")
		}
		parameter.ReplaceWith(argument.Clone())
	}
	return expression, nil
}

// ReplaceExpression replaces an expression by sql, in which $n is an argument.
func (p *Parser) ReplaceExpression(n *Node, sql string, arguments ...*Node) error {
	replacement, err := p.Substitute(sql, arguments...)
	if err == nil {
		n.ReplaceWith(replacement)
	}
	return err
}

// ReplaceTable replaces an item of a FROM clause by sql.
func (p *Parser) ReplaceTable(item *Node, sql string) error {
	parsed, err := p.Template("FROM " + sql)
	if err == nil {
		item.ReplaceWith(parsed.Query().From())
	}
	return err
}

// ReplaceNamedTable is ReplaceTable for an item to which the statement in root refers, and still does afterwards.
func (p *Parser) ReplaceNamedTable(root, item *Node, sql string) error {
	original := *item
	UnqualifyColumns(root, item)
	if err := p.ReplaceTable(item, sql); err != nil {
		return err
	}
	item.alias, *As[FromItem](item) = AliasOf(&original), *As[FromItem](&original)
	return nil
}
