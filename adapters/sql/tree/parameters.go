package tree

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// IsParameter reports whether n is such as $1.
func IsParameter(n *Node) bool { return n.Kind() == KindParameter }

// ParameterNumber returns the n of $n, or 0 for anything else.
func ParameterNumber(n *Node) int {
	number, _ := strconv.Atoi(Peek[Parameter](n).Name)
	return number
}

// CountParameters returns the greatest n of any $n.
func CountParameters(parsed *Node) (count int) {
	parsed.Walk(func(n *Node) { count = max(count, ParameterNumber(n)) })
	return min(count, statement.ParametersMax)
}

// ParameterCasts are the types to which parameters are cast. The others stay string literals.
var ParameterCasts = map[statement.Type]string{
	statement.Boolean: "BOOLEAN", statement.Int16: "SMALLINT", statement.Int32: "INTEGER", statement.Int64: "BIGINT",
	statement.Float32: "FLOAT", statement.Float64: "DOUBLE", statement.Bytes: "BLOB", statement.Date: "DATE",
	statement.Time: "TIME", statement.LocalTimestamp: "TIMESTAMP", statement.Timestamp: "TIMESTAMPTZ",
	statement.Interval: "INTERVAL", statement.UUID: "UUID", statement.JSONText: "JSON",
	statement.Decimal: "DOUBLE", // a DECIMAL needs a scale, which is not known when the statement is described
}

// Literal returns the SQL of a parameter's value.
func (s *Statement) Literal(p statement.Parameter) string {
	sql, cast := QuoteString(parameterText(p)), ParameterCasts[p.Type]
	if p.Null {
		sql = "NULL"
	}
	if p.Null && p.Type == statement.Text {
		cast = "VARCHAR"
	}
	if p.Type == statement.Decimal {
		cast = cmp.Or(s.Numeric, cast)
	}
	if cast != "" {
		sql += "::" + cast
	}
	return sql
}

var trailingOffset = regexp.MustCompile(`(:[\d.]+| )[+-][\d:]+$`)

// parameterText returns the string from which a parameter is cast. JDBC appends the offset of its machine to all dates
// and times, and relies on PostgreSQL to ignore it for the types without a zone.
func parameterText(p statement.Parameter) string {
	switch p.Type {
	case statement.Timestamp:
		return CanonicalTime(p.Text)
	case statement.LocalTimestamp, statement.Date, statement.Time:
		return strings.TrimSpace(trailingOffset.ReplaceAllString(p.Text, "$1"))
	default:
		return p.Text
	}
}
