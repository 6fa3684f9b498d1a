package pgdialect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

func isRow(n *tree.Node) bool { return n.FunctionName() == "row" && len(n.Args()) > 0 }

// rowOperators are the operators that PostgreSQL applies to the fields of rows. DuckDB compares rows as structs, in
// which NULL is the greatest value.
var rowOperators = map[tree.Op]string{
	tree.OpEqual: "=", tree.OpIn: "=", tree.OpNotEqual: "<>",
	tree.OpLess: "<", tree.OpLessOrEqual: "<=",
	tree.OpGreater: ">", tree.OpGreaterOrEqual: ">=", tree.OpBetween: ">=",
	tree.OpIsNull: "IS NULL", tree.OpIsNotNull: "IS NOT NULL",
}

// comparedRows returns the fields of each operand of one of rowOperators, or nil unless all are rows of one width.
func comparedRows(n *tree.Node) (rows [][]*tree.Node) {
	if rowOperators[n.Op()] == "" {
		return nil
	}
	for _, operand := range append(n.Compared(), n.Args()...) {
		if !isRow(operand) || (rows != nil && len(operand.Args()) != len(rows[0])) {
			return nil
		}
		rows = append(rows, operand.Args())
	}
	return rows
}

// compareFields returns the replacement for a comparison of the first row with the others.
func compareFields(kind tree.Op, rows [][]*tree.Node) (sql string, arguments []*tree.Node) {
	operator, width, junction := rowOperators[kind], len(rows[0]), " AND "
	var terms []string
	for i := 1; i < len(rows); i++ {
		terms = append(terms, "("+comparePair(operator, width, i*width)+")")
		if kind == tree.OpBetween {
			operator = "<="
		}
	}
	if len(rows) == 1 {
		terms = strings.Split(tree.Numbered("$ "+operator, rows[0]), ", ")
	}
	if kind == tree.OpIn {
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

// rowInSubquery returns the replacement for (a, b) IN (SELECT …). Without a match, DuckDB returns NULL if any field is
// NULL, although other fields may tell all rows apart.
func (t *translation) rowInSubquery(n *tree.Node) (sql string, arguments []*tree.Node) {
	items, fields := n.Query().Items(), n.Operand().Args()
	rows, err := t.stmt.ParseExpression("(SELECT list(DISTINCT _row) FROM (SELECT 1) _row)")
	if err != nil || notesOf(n).required || !comparesEqual(n) || n.Operand().Has(tree.KindSubquery) ||
		(len(items) == 1 && !tree.IsStar(items[0])) {
		return "", nil
	}
	tree.As[tree.DerivedTable](rows.Query().From()).Statement = tree.As[tree.Subquery](n).Statement
	terms := make([]string, len(fields))
	for i := range fields {
		terms[i] = fmt.Sprintf("$%d = struct_extract_at(_other, %d)", i+3, i+1)
	}
	return "coalesce($1, pg_any(list_transform($2, lambda _other: " + strings.Join(terms, " AND ") + ")))",
		append([]*tree.Node{n, rows}, fields...)
}

// nullTests replace the tests of a table's whole row, as in LEFT JOIN b … WHERE b IS NULL.
var nullTests = map[tree.Op]string{
	tree.OpIsNull: "pg_all(pg_null_fields($1))", tree.OpIsNotNull: "NOT pg_any(pg_null_fields($1))",
}

func (t *translation) namesTable(reference *tree.Node) bool {
	return len(reference.Path()) == 1 && t.writtenTree.Contains(func(n *tree.Node) bool {
		return !n.IsExpression() && tree.SameName(tree.AliasOf(n), reference.ColumnName())
	})
}
