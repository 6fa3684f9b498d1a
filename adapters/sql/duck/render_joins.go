package duck

import "strings"

// DuckDB writes joins without brackets, and CROSS JOIN as a comma, so some would be nested in another way when parsed.

func isCrossJoin(n node) bool { return n.text(keyRefType) == "CROSS" }

// replaceCrossJoins turns the cross joins for which a comma binds too weakly into joins ON true.
func (r *renderer) replaceCrossJoins(parsed node) error {
	for _, join := range parsed.find(func(n node) bool { return n.text(keyType) == "JOIN" }) { // the outermost first
		for _, key := range []string{keyLeft, keyRight} {
			side := join.child(key)
			if !isCrossJoin(side) || (key == keyLeft && isCrossJoin(join)) {
				continue
			}
			always, err := r.parseExpression("true")
			if err != nil {
				return err
			}
			side[keyRefType], side[keyCondition] = "REGULAR", map[string]any(always)
		}
	}
	return nil
}

// needsBrackets reports whether n is a join without a condition, such as a NATURAL one, whose right side is a join.
func needsBrackets(n node) bool {
	return n.child(keyRight).text(keyType) == "JOIN" && n.child(keyCondition) == nil &&
		len(n.list(keyUsingColumns)) == 0 && !isCrossJoin(n)
}

// deserializeJoins is deserialize with the brackets around joins that DuckDB omits. Such a join is written as a
// subquery, of which only the brackets are kept.
func (r *renderer) deserializeJoins(parsed node) (string, error) {
	if len(parsed.find(needsBrackets)) == 0 {
		return r.deserialize(parsed)
	}
	const opening = "SELECT '\x01' FROM "
	parsed = parsed.clone()
	for _, join := range parsed.find(needsBrackets) {
		template, err := r.template("FROM (" + opening + "item)")
		if err != nil {
			return "", err
		}
		subquery := template.top().child(keyFromTable)
		subquery.child(keySubquery).child(keyNode)[keyFromTable] = join[keyRight]
		join[keyRight] = map[string]any(subquery)
	}
	sql, err := r.deserialize(parsed)
	return strings.ReplaceAll(sql, opening, ""), err
}
