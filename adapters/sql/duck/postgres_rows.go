package duck

import (
	"fmt"
	"slices"
	"strings"
)

func isRow(n node) bool { return n.text(keyFunctionName) == "row" && len(n.list(keyChildren)) > 0 }

// rowOperators are the operators that PostgreSQL applies to the fields of rows. DuckDB compares rows as structs, in
// which NULL is the greatest value.
var rowOperators = map[string]string{
	"COMPARE_EQUAL": "=", "COMPARE_IN": "=", "COMPARE_NOTEQUAL": "<>",
	"COMPARE_LESSTHAN": "<", "COMPARE_LESSTHANOREQUALTO": "<=",
	"COMPARE_GREATERTHAN": ">", "COMPARE_GREATERTHANOREQUALTO": ">=", "COMPARE_BETWEEN": ">=",
	"OPERATOR_IS_NULL": "IS NULL", "OPERATOR_IS_NOT_NULL": "IS NOT NULL",
}

// comparedRows returns the fields of each operand of one of rowOperators, or nil unless all are rows of one width.
func comparedRows(n node) (rows [][]node) {
	if rowOperators[n.text(keyType)] == "" {
		return nil
	}
	named := []any{n[keyLeft], n[keyRight], n[keyInput], n[keyLower], n[keyUpper]}
	for _, operand := range nodes(append(named, n.list(keyChildren)...)) {
		switch fields := nodes(operand.list(keyChildren)); {
		case operand == nil:
		case !isRow(operand), rows != nil && len(fields) != len(rows[0]):
			return nil
		default:
			rows = append(rows, fields)
		}
	}
	return rows
}

// compareFields returns the replacement for a comparison of the first row with the others.
func compareFields(kind string, rows [][]node) (sql string, arguments []node) {
	operator, width, junction := rowOperators[kind], len(rows[0]), " AND "
	var terms []string
	for i := 1; i < len(rows); i++ {
		terms = append(terms, "("+comparePair(operator, width, i*width)+")")
		if kind == "COMPARE_BETWEEN" {
			operator = "<="
		}
	}
	if len(rows) == 1 {
		terms = strings.Split(numbered("$ "+operator, rows[0]), ", ")
	}
	if kind == "COMPARE_IN" {
		junction = " OR "
	}
	// Without the cast, the parser would merge the result with an AND, OR or NOT around it.
	return "(" + strings.Join(terms, junction) + ")::BOOLEAN", slices.Concat(rows...)
}

// comparePair compares the row $1 to $width with the one whose numbers are greater by offset.
func comparePair(operator string, width, offset int) string {
	field := func(i int, operator string) string { return fmt.Sprintf("$%d %s $%d", i, operator, i+offset) }
	sql := field(width, operator)
	for i := width - 1; i > 0; i-- {
		switch operator {
		case "=":
			sql = field(i, "=") + " AND " + sql
		case "<>":
			sql = field(i, "<>") + " OR " + sql
		default:
			sql = field(i, operator[:1]) + " OR (" + field(i, "=") + " AND (" + sql + "))"
		}
	}
	return sql
}

// required is the key that marks a condition of WHERE, for which NULL and false are the same.
const required = "required"

// rowInSubquery returns the replacement for (a, b) IN (SELECT …). Without a match, DuckDB returns NULL if any field is
// NULL, although other fields may tell all rows apart.
func (t *translation) rowInSubquery(n node) (sql string, arguments []node) {
	items, fields := nodes(
		n.child(keySubquery).child(keyNode).list(keySelectList),
	), nodes(
		n.child(keyChild).list(keyChildren),
	)
	rows, err := t.renderer.parseExpression("(SELECT list(DISTINCT _row) FROM (SELECT 1) _row)")
	if err != nil || n[required] != nil || n.text(keyComparisonType) != compareEqual ||
		n.child(keyChild).has("SUBQUERY") ||
		(len(items) == 1 && !isStar(items[0])) {
		return "", nil
	}
	rows.child(keySubquery).child(keyNode).child(keyFromTable)[keySubquery] = n[keySubquery]
	terms := make([]string, len(fields))
	for i := range fields {
		terms[i] = fmt.Sprintf("$%d = struct_extract_at(_other, %d)", i+3, i+1)
	}
	return "coalesce($1, pg_any(list_transform($2, lambda _other: " + strings.Join(terms, " AND ") + ")))",
		append([]node{n, rows}, fields...)
}

// nullTests replace the tests of a table's whole row, as in LEFT JOIN b … WHERE b IS NULL.
var nullTests = map[string]string{
	"OPERATOR_IS_NULL": "pg_all(pg_null_fields($1))", "OPERATOR_IS_NOT_NULL": "NOT pg_any(pg_null_fields($1))",
}

func (t *translation) namesTable(reference node) bool {
	return len(reference.list(keyColumnNames)) == 1 && len(t.written.tree.find(func(n node) bool {
		return n[keyClass] == nil && sameName(aliasOf(n), lastName(reference))
	})) > 0
}
