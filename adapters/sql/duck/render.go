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
	templates map[string]node // statements by their SQL
	numeric   string          // the type of a literal such as 1e3, if the dialect has another than DOUBLE
}

// template returns the tree of a statement, which the caller may change.
func (r *renderer) template(sql string) (node, error) {
	if r.templates[sql] == nil {
		parsed, err := r.instance.parse(sql)
		if err != nil {
			return nil, fmt.Errorf("parse %q: %w", sql, err)
		}
		r.templates[sql] = parsed
	}
	return r.templates[sql].clone(), nil
}

// parseExpression returns the tree of an expression, which the caller may change.
func (r *renderer) parseExpression(sql string) (node, error) {
	parsed, err := r.template("SELECT " + sql)
	if err != nil {
		return nil, err
	}
	return nodes(parsed.top().list(keySelectList))[0], nil
}

// name returns DuckDB's column name for an expression without an alias.
func (r *renderer) name(expression node) (string, error) {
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

// expression returns the SQL of an expression.
func (r *renderer) expression(expression node) (string, error) {
	expression = expression.clone()
	if err := r.castConstants(expression); err != nil {
		return "", err
	}
	return r.name(expression)
}

// statement returns the SQL of a statement, and a map from positions in it to positions in the client's statement.
// DuckDB does not reproduce every tree, so the SQL is parsed again and compared. It modifies parsed.
func (r *renderer) statement(parsed node) (sql string, positions map[string]string, err error) {
	if err := cmp.Or(r.castConstants(parsed), r.replaceCrossJoins(parsed)); err != nil {
		return "", nil, err
	}
	if sql, err = r.deserializeJoins(parsed); err != nil {
		return "", nil, err
	}
	again, err := r.instance.parse(sql)
	if err != nil {
		return "", nil, errors.Join(errNotRendered, err)
	}
	locate(again, charactersOf(sql))
	positions = map[string]string{}
	if !sameTree(normalize(again), normalize(parsed.clone()), positions) {
		return "", nil, errNotRendered
	}
	return sql, positions, nil
}

func (r *renderer) deserialize(parsed node) (string, error) {
	serialized, err := json.Marshal(parsed)
	if err != nil {
		return "", err
	}
	sql, _, err := r.instance.query("SELECT json_deserialize_sql(" + quoteString(string(serialized)) + "::JSON)")
	return sql, err
}

// castConstants replaces constants by casts where DuckDB would write something else: 1e3 as 1000.0, which is a DECIMAL,
// 1. as an integer, and the constant of IS TRUE as a cast.
func (r *renderer) castConstants(n node) (err error) {
	n.walk(func(part node) {
		value := part.child(keyValue)
		if err != nil || part.text(keyClass) != "CONSTANT" {
			return
		}
		kind := value.child(keyType).text(keyID)
		switch digits := value.child(keyType).child(keyTypeInfo); {
		case kind == "DECIMAL" && digits.number(keyScale) == 0 && value.child(keyValue) == nil:
			kind = fmt.Sprintf("DECIMAL(%d, 0)", digits.number(keyWidth))
		case kind == "DOUBLE":
			kind = cmp.Or(r.numeric, kind)
		case kind != "BOOLEAN":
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

var incidental = setOf(position + " query_location named_param_map")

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
