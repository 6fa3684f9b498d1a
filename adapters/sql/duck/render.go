package duck

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// errNotRendered is returned for a tree that DuckDB cannot turn back into SQL with the same meaning.
var errNotRendered = errors.New("DuckDB does not reproduce the statement from its syntax tree")

// renderer turns syntax trees into SQL, and short pieces of SQL into trees.
type renderer struct {
	instance  *instance
	templates map[string]node // statements by their SQL, which later statements use again
	numeric   string          // the type of a literal such as 1e3, if the dialect has another than DOUBLE
}

// These bound the templates that are kept.
const (
	templatesMax     = 128
	templateBytesMax = 256
)

// template returns the tree of a statement, which the caller may change.
func (r *renderer) template(sql string) (node, error) {
	if parsed := r.templates[sql]; parsed != nil {
		return parsed.clone(), nil
	}
	parsed, err := r.instance.parse(sql)
	if err != nil {
		return nil, fmt.Errorf("parse %q: %w", sql, err)
	}
	if len(r.templates) == templatesMax {
		clear(r.templates)
	}
	if len(sql) <= templateBytesMax {
		r.templates[sql] = parsed.clone()
	}
	return parsed, nil
}

// parseExpression returns the tree of an expression, which the caller may change.
func (r *renderer) parseExpression(sql string) (node, error) {
	parsed, err := r.template("SELECT " + sql)
	if err != nil {
		return nil, err
	}
	return nodes(parsed.top().list(keySelectList))[0], nil
}

// deserializeExpression returns DuckDB's SQL for an expression, without its alias.
func (r *renderer) deserializeExpression(expression node) (string, error) {
	const before = "SELECT "
	parsed, err := r.template(before + "1")
	if err != nil {
		return "", err
	}
	expression = expression.clone()
	expression[keyAlias] = ""
	parsed.top()[keySelectList] = []any{map[string]any(expression)}
	sql, err := r.deserialize(parsed)
	return strings.TrimPrefix(sql, before), err
}

// deserializeTable returns DuckDB's SQL for an item of a FROM clause.
func (r *renderer) deserializeTable(item node) (string, error) {
	const before = "SELECT 1 FROM "
	parsed, err := r.template(before + "t")
	if err != nil {
		return "", err
	}
	parsed.top()[keyFromTable] = map[string]any(item)
	sql, err := r.deserialize(parsed)
	return strings.TrimPrefix(sql, before), err
}

// expression returns the SQL of an expression.
func (r *renderer) expression(expression node) (string, error) {
	expression = expression.clone()
	if err := r.castConstants(expression); err != nil {
		return "", err
	}
	return r.deserializeExpression(expression)
}

// rendering is the SQL for a tree.
type rendering struct {
	sql       string
	tree      node              // parsed from sql
	positions map[string]string // from sql to the client's statement
}

// statement returns the SQL of a statement. DuckDB does not reproduce every tree, so the SQL is parsed again and
// compared. It modifies parsed.
func (r *renderer) statement(parsed node) (rendering, error) {
	if err := r.castConstants(parsed); err != nil {
		return rendering{}, err
	}
	sql, err := r.deserialize(parsed)
	if err != nil {
		return rendering{}, err
	}
	again, err := r.instance.parse(sql)
	if err != nil {
		return rendering{}, errors.Join(errNotRendered, err)
	}
	locate(again, charactersOf(sql))
	positions := map[string]string{}
	if !sameTree(normalize(again.clone()), normalize(parsed.clone()), positions) {
		return rendering{}, errNotRendered
	}
	return rendering{sql: sql, tree: again, positions: positions}, nil
}

func (r *renderer) deserialize(parsed node) (string, error) {
	serialized, err := json.Marshal(parsed)
	if err != nil {
		return "", err
	}
	return r.instance.parser.deserialize.call(string(serialized))
}

// castConstants replaces constants by casts where DuckDB would write something else: 1e3 and 1. as casts of
// numbers.
func (r *renderer) castConstants(n node) (err error) {
	n.walk(func(part node) {
		value := part.child(keyValue)
		if err != nil || part.text(keyClass) != "CONSTANT" {
			return
		}
		kind := value.child(keyType).text(keyID)
		switch digits := value.child(keyType).child(keyTypeInfo); {
		case isWholeDecimal(value):
			kind = fmt.Sprintf("DECIMAL(%d, 0)", digits.number(keyWidth))
		case kind == "DOUBLE":
			kind = cmp.Or(r.numeric, kind)
		default:
			return
		}
		var cast node
		if cast, err = r.parseExpression("CAST(" + quoteString(fmt.Sprint(value[keyValue])) +
			" AS " + kind + ")"); err == nil {
			part.replaceWith(cast)
		}
	})
	return err
}

func isWholeDecimal(value node) bool {
	kind := value.child(keyType)
	return kind.text(keyID) == "DECIMAL" && kind.child(keyTypeInfo).number(keyScale) == 0 &&
		value.child(keyValue) == nil
}

// normalize removes the differences between a tree and that of its SQL that do not change the meaning. It modifies
// parsed, which can then only be compared.
func normalize(parsed node) map[string]any {
	parsed.walk(func(n node) {
		// Each rendering wraps VALUES in another subquery.
		for n.text(keyAlias) == "valueslist" && n.child(keySubquery).child(keyNode).child(keyFromTable) != nil {
			inner := n.child(keySubquery).child(keyNode).child(keyFromTable)
			if inner.text(keyAlias) != "valueslist" {
				break
			}
			n.replaceWith(inner)
		}
		if len(n.list(keyGroupSets)) > 1 {
			sortGroups(n)
		}
		// DuckDB keeps these in an unordered set.
		slices.SortFunc(n.list(keyExcludeList), func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	})
	return parsed
}

// sortGroups makes grouping sets independent of the order of their expressions, which changes when DuckDB writes ROLLUP
// or CUBE as GROUPING SETS.
func sortGroups(query node) {
	groups := nodes(query.list(keyGroupExpressions))
	for i, group := range groups {
		var memberships []any
		for _, set := range query.list(keyGroupSets) {
			indexes, _ := set.([]any)
			memberships = append(memberships, slices.Contains(indexes, any(json.Number(strconv.Itoa(i)))))
		}
		group[keyGroupSets] = fmt.Sprint(memberships)
	}
	slices.SortStableFunc(groups, func(a, b node) int { return strings.Compare(spelling(a), spelling(b)) })
	for i, group := range groups {
		query.list(keyGroupExpressions)[i] = map[string]any(group)
	}
	query[keyGroupSets] = len(query.list(keyGroupSets))
}

var incidental = setOf(position + " " + spanKey + " " + writtenAsCall + " query_location named_param_map")

// sameTree reports whether two trees are equal, ignoring positions and this package's own annotations. It records the
// position in b for each position in a.
func sameTree(a, b any, positions map[string]string) bool {
	switch a := a.(type) {
	case map[string]any:
		b, is := b.(map[string]any)
		if at := node(b).text(position); at != "" {
			positions[node(a).text(position)] = at
		}
		for name, part := range a {
			if is && !incidental[name] && !sameTree(part, b[name], positions) {
				return false
			}
		}
		return is
	case []any:
		b, is := b.([]any)
		for i := 0; is && i < len(a) && len(a) == len(b); i++ {
			is = sameTree(a[i], b[i], positions)
		}
		return is && len(a) == len(b)
	}
	return a == b
}
