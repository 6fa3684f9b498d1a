package duck

import (
	"fmt"
	"strings"
)

// zonedBounds returns the TIMESTAMPTZ constants that WHERE clauses use as time bounds, such as now() - INTERVAL 1 DAY.
// To compare with one, DuckDB converts the time of each row with a calendar, which takes several times as long as the
// rest of a scan.
func (r *run) zonedBounds(parsed node) (bounds []node) {
	var visit func(condition node)
	add := func(left node, others ...node) {
		path := left.list(keyColumnNames)
		if r.constants.instants || len(path) == 0 || !sameName(fmt.Sprint(path[len(path)-1]), columnTime) {
			return
		}
		var zoned []node
		for _, other := range others {
			at, known := r.constants.instant(other)
			if !known { // it may need the type of BETWEEN's other bound, as a string with a zone name does
				return
			}
			if at.zoned {
				zoned = append(zoned, other)
			}
		}
		bounds = append(bounds, zoned...)
	}
	visit = func(n node) {
		switch kind := n.text(keyType); {
		case n.text(keyClass) == "CONJUNCTION":
			n.each(visit)
		case kind == "COMPARE_BETWEEN":
			add(n.child(keyInput), n.child(keyLower), n.child(keyUpper))
		case strings.HasPrefix(kind, "COMPARE_LESSTHAN"), strings.HasPrefix(kind, "COMPARE_GREATERTHAN"):
			add(n.child(keyLeft), n.child(keyRight))
			add(n.child(keyRight), n.child(keyLeft))
		}
	}
	parsed.walk(func(n node) { visit(n.child(keyWhereClause)) })
	return bounds
}

// castToTimestamp wraps an expression in a cast. The time zone is UTC, so a comparison with it has the same result.
func (r *run) castToTimestamp(expression node) error {
	cast, err := r.renderer.parseExpression("CAST(NULL AS TIMESTAMP)")
	if err != nil {
		return err
	}
	cast[keyChild] = map[string]any(expression.clone())
	expression.replaceWith(cast)
	return nil
}
