package pushdown

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// stableFunctions are the functions used to build times that return the same value on every call within a statement.
var stableFunctions = tree.SetOf(
	`now get_current_timestamp current_timestamp transaction_timestamp current_date today + - * / trunc round
	date_trunc make_timestamp make_date to_timestamp epoch_ms ago to_years to_months to_weeks to_days to_hours
	to_minutes to_seconds to_milliseconds to_microseconds time_bucket timezone local_time greatest least`,
)

// Session is what the constants of a statement depend on.
type Session struct {
	Statement *tree.Statement
	Query     func(sql string) (text string, some bool, err error) // returns the only value of a result
	Macros    map[string]bool                                      // of PostgreSQL's dialect, none of which is volatile
	Zone      string
	Instants  bool // the column time is a TIMESTAMPTZ
}

// Constants evaluates the expressions of a statement that have the same value for all rows.
type Constants struct {
	Session
	keywords map[string]bool   // current_date and the like, unless a column may have that name
	values   map[string]string // by their query, since several steps examine each bound
}

// NewConstants returns the evaluator for a statement whose metrics have these columns.
func NewConstants(s Session, columns []tree.Column) *Constants {
	c := &Constants{Session: s, keywords: tree.SetOf("current_date current_timestamp"), values: map[string]string{}}
	for _, one := range columns {
		delete(c.keywords, strings.ToLower(one.Name))
	}
	s.Statement.Root.Walk(func(n *tree.Node) {
		delete(c.keywords, strings.ToLower(n.Alias()))
		for _, name := range n.ColumnAliases() {
			delete(c.keywords, strings.ToLower(name))
		}
	})
	return c
}

// isStable reports whether an expression has the same value for all rows.
func (c *Constants) isStable(n *tree.Node) bool {
	switch n.Kind() {
	case tree.KindConstant:
		return true
	case tree.KindCast:
		return c.isStable(n.Operand())
	case tree.KindColumn:
		path := n.Path()
		return len(path) == 1 && c.keywords[strings.ToLower(path[0])]
	case tree.KindFunction:
		for _, argument := range n.Args() {
			if !c.isStable(argument) {
				return false
			}
		}
		return (stableFunctions[n.FunctionName()] || c.Macros[n.FunctionName()]) && tree.IsPlainCall(n)
	default:
		return false
	}
}

// evaluate returns the value of a template of type VARCHAR, in which $x is replaced by expression. It ignores errors:
// the statement itself will report them.
func (c *Constants) evaluate(template string, expression *tree.Node) (text string, known bool) {
	if !c.isStable(expression) {
		return "", false
	}
	sql, err := c.Statement.ExpressionSQL(expression)
	if err != nil {
		return "", false
	}
	query := "SELECT " + strings.ReplaceAll(template, "$x", "("+sql+")")
	if text, known = c.values[query]; known {
		return text, true
	}
	if text, known, err = c.Query(query); !known || err != nil {
		return "", false
	}
	c.values[query] = text
	return text, true
}

// instant is a time in microseconds, rounded in both directions: it may be more precise than timestamps are.
type instant struct {
	floor, ceiling int64
	kind           string // the first word of its type
	zoned          bool
}

// instant returns the value of an expression as it is compared with the time column.
func (c *Constants) instant(expression *tree.Node) (at instant, known bool) {
	template := `printf('%d %d %d %s', epoch_us($x::TIMESTAMP), ($x::TIMESTAMP > $x)::INT,
		($x::TIMESTAMP < $x)::INT, typeof($x))`
	if c.Instants {
		template = strings.ReplaceAll(template, "::TIMESTAMP", "::TIMESTAMPTZ")
	}
	text, known := c.evaluate(template, expression)
	var micros, above, below int64
	_, err := fmt.Sscan(text, &micros, &above, &below, &at.kind)
	at.floor, at.ceiling, at.zoned = micros-above, micros+below, strings.HasSuffix(text, "WITH TIME ZONE")
	return at, known && err == nil && micros > math.MinInt64+2 && micros < math.MaxInt64-2
}

// interval returns the microseconds of an interval. A month counts as a whole number of days.
func (c *Constants) interval(expression *tree.Node) (micros int64, known bool) {
	text, known := c.evaluate("epoch_us(CAST($x AS INTERVAL))::VARCHAR", expression)
	micros, err := strconv.ParseInt(text, 10, 64)
	return micros, known && err == nil
}

// offsets returns the greatest common divisor of a time zone's offsets from UTC, now and in half a year.
func (c *Constants) offsets(zone string) (micros int64, known bool) {
	const offset = "abs(epoch_us(local_time(%[1]s, %[2]s)) - epoch_us(%[1]s))"
	now := fmt.Sprintf(offset, "now()", tree.QuoteString(zone))
	later := fmt.Sprintf(offset, "now() + INTERVAL 6 MONTH", tree.QuoteString(zone))
	text, _, _ := c.Query("SELECT gcd(" + now + ", " + later + ")::VARCHAR") // see evaluate
	micros, err := strconv.ParseInt(text, 10, 64)
	return micros, err == nil && zone != ""
}

// number returns the finite value of an expression as it is compared with the value column.
func (c *Constants) number(expression *tree.Node) (value float64, known bool) {
	text, known := c.evaluate("CAST($x AS DOUBLE)::VARCHAR", expression)
	value, err := strconv.ParseFloat(text, 64)
	return value, known && err == nil && !math.IsNaN(value) && !math.IsInf(value, 0)
}
