package tree

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// errNotRendered is returned for a tree that DuckDB cannot turn back into SQL with the same meaning.
var errNotRendered = errors.New("DuckDB does not reproduce the statement from its syntax tree")

// Deserialize returns DuckDB's SQL for a statement, or for an expression without its alias. Nothing checks it.
func (p *Parser) Deserialize(n *Node) (string, error) {
	if n.Is(KindStatement) {
		return p.deserialize(n.encode())
	}
	const before = "SELECT "
	root, err := p.Template(before + "1")
	if err != nil {
		return "", err
	}
	root.Query().Items()[0].ReplaceWith(n)
	sql, err := p.deserialize(root.encode())
	return strings.TrimPrefix(sql, before), err
}

func (p *Parser) deserialize(o object) (string, error) {
	serialized, err := json.Marshal(o)
	if err != nil {
		return "", err
	}
	return p.engine.Deserialize(string(serialized))
}

// ExpressionSQL returns the SQL of an expression.
func (s *Statement) ExpressionSQL(expression *Node) (string, error) {
	expression = expression.Clone()
	if err := s.castConstants(expression); err != nil {
		return "", err
	}
	return s.Deserialize(expression)
}

// Rendering is the SQL for a tree.
type Rendering struct {
	SQL       string
	root      *Node     // parsed from SQL
	positions Positions // from SQL to those that the tree had
}

// Render returns the SQL of a statement's tree, which it modifies. DuckDB does not reproduce every tree, so the SQL is
// parsed again and compared.
func (s *Statement) Render(root *Node) (Rendering, error) {
	if err := s.castConstants(root); err != nil {
		return Rendering{}, err
	}
	want := root.encode()
	sql, err := s.deserialize(want)
	if err != nil {
		return Rendering{}, err
	}
	again, err := s.Parse(sql)
	if err != nil {
		return Rendering{}, errors.Join(errNotRendered, err)
	}
	locate(again, sql)
	positions := Positions{}
	if !same(normalize(again.encode()), normalize(want), positions) {
		return Rendering{}, errNotRendered
	}
	return Rendering{SQL: sql, root: again, positions: positions}, nil
}

// castConstants replaces constants by casts where DuckDB would write something else: 1e3 and 1. as casts of numbers.
func (s *Statement) castConstants(root *Node) (err error) {
	root.Walk(func(n *Node) {
		value := n.Value()
		kind, digits := value.Type().ID(), value.Type().details()
		switch {
		case err != nil:
			return
		case kind == "DECIMAL" && digits.number("scale") == 0 && value.written.child("value") == nil:
			kind = fmt.Sprintf("DECIMAL(%d, 0)", digits.number("width"))
		case kind == "DOUBLE":
			kind = cmp.Or(s.Numeric, kind)
		default:
			return
		}
		err = s.ReplaceExpression(n, "CAST("+QuoteString(value.String())+" AS "+kind+")")
	})
	return err
}

// normalize removes the differences between an encoded tree and that of its SQL that do not change the meaning. It
// modifies root, which can then only be compared.
func normalize(root object) map[string]any {
	root.walk(func(o object) {
		for o.text("alias") == "valueslist" { // Each rendering wraps VALUES in another subquery.
			inner := o.child("subquery").child("node").child("from_table")
			if inner.text("alias") != "valueslist" {
				break
			}
			o.replaceWith(inner)
		}
		if len(o.list("group_sets")) > 1 {
			sortGroups(o)
		}
		// DuckDB keeps these in an unordered set.
		slices.SortFunc(o.list("exclude_list"), func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	})
	return root
}

// sortGroups makes grouping sets independent of the order of their expressions, which changes when DuckDB writes ROLLUP
// or CUBE as GROUPING SETS.
func sortGroups(query object) {
	groups, sets := query.objects("group_expressions"), query.list("group_sets")
	for i, group := range groups {
		group["spelling"] = Spelling(new(decoder).node("", group))
		group["group_sets"] = fmt.Sprint(mapped(sets, func(set any) bool {
			indexes, _ := set.([]any)
			return slices.Contains(indexes, any(jsonNumber(i)))
		}))
	}
	slices.SortStableFunc(groups, func(a, b object) int { return cmp.Compare(a.text("spelling"), b.text("spelling")) })
	query["group_expressions"] = anyList(groups, func(group object) map[string]any { return group })
	query["group_sets"] = len(sets)
}

var incidental = SetOf(positionKey + " spelling query_location named_param_map")

// same reports whether b has all that the encoded tree a has, except for positions. It records the position in b for
// each position in a.
func same(a, b any, positions Positions) bool {
	switch a := a.(type) {
	case map[string]any:
		b, is := b.(map[string]any)
		from, _ := a[positionKey].(Position)
		if to, has := b[positionKey].(Position); has && from != 0 {
			positions[from] = to
		}
		for key, part := range a {
			is = is && (incidental[key] || same(part, b[key], positions))
		}
		return is
	case []any:
		b, is := b.([]any)
		return is && slices.EqualFunc(a, b, func(a, b any) bool { return same(a, b, positions) })
	}
	return a == b
}

// Equal reports whether two trees are equal in every respect, including notes and wrappers.
func Equal(a, b *Node) bool { return reflect.DeepEqual(a, b) }

// Spelling identifies an expression regardless of its position, aliases, table names and case.
func Spelling(expression *Node) string {
	var parts []string
	expression.Walk(func(n *Node) {
		o := n.written
		parts = append(parts, o.text("type"), o.text("id"), o.text("type_name"), n.FunctionName(), n.ColumnName())
		if value := n.Value(); value != nil {
			parts = append(parts, fmt.Sprint(value.written))
		}
	})
	return strings.ToLower(strings.Join(parts, " "))
}
