package duck

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// stableFunctions are the functions used to build times that return the same value on every call within a statement.
var stableFunctions = setOf(
	`now get_current_timestamp current_timestamp transaction_timestamp current_date today + - * / trunc round
	date_trunc make_timestamp make_date to_timestamp epoch_ms ago to_years to_months to_weeks to_days to_hours
	to_minutes to_seconds to_milliseconds to_microseconds time_bucket timezone local_time greatest least`,
)

// constants evaluates the expressions of a statement that have the same value for all rows.
type constants struct {
	renderer *renderer
	keywords map[string]bool   // current_date and the like, unless a column may have that name
	values   map[string]string // by their query, since several steps examine each bound
	macros   map[string]bool   // of PostgreSQL's dialect, none of which is volatile
	zone     string            // of the session
	instants bool              // the column time is a TIMESTAMPTZ
}

// newConstants returns the evaluator for a statement.
func (r *run) newConstants(parsed node) *constants {
	c := &constants{
		renderer: r.renderer, keywords: setOf("current_date current_timestamp"), macros: r.macros, zone: r.zone,
		instants: r.instants,
	}
	c.values = map[string]string{}
	for _, table := range r.columns {
		for _, one := range table {
			delete(c.keywords, strings.ToLower(one.name))
		}
	}
	parsed.walk(func(n node) {
		delete(c.keywords, strings.ToLower(n.text(keyAlias)))
		for _, name := range append(n.list(keyColumnNameAlias), n.list(keyAliases)...) {
			delete(c.keywords, strings.ToLower(fmt.Sprint(name)))
		}
	})
	return c
}

// isStable reports whether an expression has the same value for all rows.
func (c *constants) isStable(n node) bool {
	switch n.text(keyClass) {
	case "CONSTANT":
		return true
	case "CAST":
		return c.isStable(n.child(keyChild))
	case typeColumn:
		path := n.list(keyColumnNames)
		return len(path) == 1 && c.keywords[strings.ToLower(fmt.Sprint(path[0]))]
	case "FUNCTION":
		for _, argument := range nodes(n.list(keyChildren)) {
			if !c.isStable(argument) {
				return false
			}
		}
		return (stableFunctions[n.text(keyFunctionName)] || c.macros[n.text(keyFunctionName)]) && isPlainCall(n)
	}
	return false
}

// isPlainCall reports whether a call is not of the form column.function(), which hides an argument.
func isPlainCall(n node) bool {
	return n.text("catalog") == "" && (n.text(keySchema) == "" || n.text(keySchema) == "main")
}

// evaluate returns the value of a template of type VARCHAR, in which $x is replaced by expression. It ignores errors:
// the statement itself will report them.
func (c *constants) evaluate(template string, expression node) (text string, known bool) {
	if !c.isStable(expression) {
		return "", false
	}
	sql, err := c.renderer.expression(expression)
	if err != nil {
		return "", false
	}
	query := "SELECT " + strings.ReplaceAll(template, "$x", "("+sql+")")
	if text, known = c.values[query]; known {
		return text, true
	}
	if text, known, err = c.renderer.instance.query(query); !known || err != nil {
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
func (c *constants) instant(expression node) (at instant, known bool) {
	template := `printf('%d %d %d %s', epoch_us($x::TIMESTAMP), ($x::TIMESTAMP > $x)::INT,
		($x::TIMESTAMP < $x)::INT, typeof($x))`
	if c.instants {
		template = strings.ReplaceAll(template, "::TIMESTAMP", "::TIMESTAMPTZ")
	}
	text, known := c.evaluate(template, expression)
	var micros, above, below int64
	_, err := fmt.Sscan(text, &micros, &above, &below, &at.kind)
	at.floor, at.ceiling, at.zoned = micros-above, micros+below, strings.HasSuffix(text, "WITH TIME ZONE")
	return at, known && err == nil && micros > math.MinInt64+2 && micros < math.MaxInt64-2
}

// interval returns the microseconds of an interval. A month counts as a whole number of days.
func (c *constants) interval(expression node) (micros int64, known bool) {
	text, known := c.evaluate("epoch_us(CAST($x AS INTERVAL))::VARCHAR", expression)
	micros, err := strconv.ParseInt(text, 10, 64)
	return micros, known && err == nil
}

// offsets returns the greatest common divisor of a time zone's offsets from UTC, now and in half a year.
func (c *constants) offsets(zone string) (micros int64, known bool) {
	const offset = "abs(epoch_us(local_time(%[1]s, %[2]s)) - epoch_us(%[1]s))"
	now := fmt.Sprintf(offset, "now()", quoteString(zone))
	later := fmt.Sprintf(offset, "now() + INTERVAL 6 MONTH", quoteString(zone))
	text, _, _ := c.renderer.instance.query("SELECT gcd(" + now + ", " + later + ")::VARCHAR") // see evaluate
	micros, err := strconv.ParseInt(text, 10, 64)
	return micros, err == nil && zone != ""
}

// number returns the finite value of an expression as it is compared with the value column.
func (c *constants) number(expression node) (value float64, known bool) {
	text, known := c.evaluate("CAST($x AS DOUBLE)::VARCHAR", expression)
	value, err := strconv.ParseFloat(text, 64)
	return value, known && err == nil && !math.IsNaN(value) && !math.IsInf(value, 0)
}
