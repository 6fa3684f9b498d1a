package duck

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// castsTo reports whether n is a cast to a type with one of the names.
func castsTo(n node, names ...string) bool {
	to := n.child(keyCastType)
	return to != nil && slices.Contains(names, strings.ToUpper(cmp.Or(userTypeOf(to).name, to.text(keyID))))
}

// plainTimestamps are timestamp and its variants with a precision.
var plainTimestamps = []string{"TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_SEC", "TIMESTAMP_MS"}

func hasCast(expression node, types ...string) bool {
	return len(expression.find(func(n node) bool { return castsTo(n, types...) })) > 0
}

const zoneUTC = "UTC"

// looseTime matches the strings that PostgreSQL reads as a timestamptz, and DuckDB rejects or reads differently.
var looseTime = regexp.MustCompile(
	`^(now|today|tomorrow|yesterday)$|^\d{4}-\d\d-\d\d(t| [Z+-]|[T ]\d\d:\d\d[Z+-]|[T ][\d:.]+ \S)`)

var trailingOffset = regexp.MustCompile(`(:[\d.]+| )[+-][\d:]+$`)

// parameterText returns the string from which a parameter is cast. JDBC appends the offset of its machine to all dates
// and times, and relies on PostgreSQL to ignore it for the types without a zone.
func parameterText(p statement.Parameter) string {
	switch p.Type {
	case statement.Timestamp:
		return canonicalTime(p.Text, mapping.TypeTimestampTZ)
	case statement.LocalTimestamp, statement.Date, statement.Time:
		return strings.TrimSpace(trailingOffset.ReplaceAllString(p.Text, "$1"))
	default:
		return p.Text
	}
}

// translateZones gives PostgreSQL's meaning to the strings around AT TIME ZONE, once parameters have their values. It
// returns the tree of the statement to run, and sets its SQL.
func (r *run) translateZones(parsed node) (node, error) {
	parsed.walk(func(n node) {
		zone := n.item(keyChildren, 2)
		if isAtTimeZone(n) && len(n.list(keyChildren)) == 2 {
			zone = n.item(keyChildren, 0)
			if moment := n.item(keyChildren, 1); stringOf(moment) != "" {
				wrap(moment, "$1::TIMESTAMPTZ")
			}
		} else if n.text(keyFunctionName) != "date_trunc/3" {
			return
		}
		if !strings.Contains(stringOf(zone), "/") && !sameName(stringOf(zone), zoneUTC) {
			wrap(zone, "pg_zone($1)")
		}
	})
	if len(parsed.find(func(n node) bool { return n[wrapper] != nil })) == 0 {
		return parsed, nil
	}
	return r.rewriteMarked(parsed)
}

var mayReturnNanoseconds = setOf("make_timestamp_ns strptime try_strptime")

// admitNanoseconds makes time a TIMESTAMP if a statement combines it with a TIMESTAMP_NS, which DuckDB rejects for a
// TIMESTAMPTZ. In UTC, and without AT TIME ZONE, both types mean the same.
func (r *run) admitNanoseconds(parsed node) error {
	isSource := func(n node) bool { return castsTo(n, "TIMESTAMP_NS") || mayReturnNanoseconds[n.text(keyFunctionName)] }
	if r.zone == zoneUTC && len(parsed.find(isSource)) > 0 && len(parsed.find(isAtTimeZone)) == 0 {
		_, err := r.describe(r.sql)
		r.instants = err == nil || !strings.Contains(err.Error(), "TIMESTAMP_NS")
	}
	if r.instants {
		return nil
	}
	return r.defineViews(r.standInFor)
}

// isExtract reports whether a call of date_part was written as extract, which returns a numeric.
func isExtract(call node) bool { return call.text(keySchema) != "" }

// extraction returns the SQL that replaces a call of date_part, or "" if it stays.
func extraction(call node) string {
	function := strings.TrimPrefix(call.text(keySchema)+".date_part", ".")
	switch strings.ToLower(stringOf(call.item(keyChildren, 0))) {
	case "", "epoch", "julian", "jd":
		return ""
	case "second", "seconds", "sec", "secs", "s":
		return function + "('microsecond', $2) / 1e6"
	case "millisecond", "milliseconds", "msec", "msecs", "ms":
		return function + "('microsecond', $2) / 1e3"
	}
	return function + "($1, $2)::HUGEINT" // a numeric for clients: it has no decimals, but / keeps the fraction
}

func isSeries(n node) bool { return n.text(keyFunctionName) == "generate_series" }

// typedSeries returns the SQL that gives PostgreSQL's types to the arguments of generate_series, or "" if they stay.
func (r *run) typedSeries(arguments []node) string {
	isString := func(n node) bool { return stringOf(n) != "" }
	items := []string{"$1", "$2", "$3"}
	if len(arguments) == len(items) && valueType(arguments[2]) == "DECIMAL" {
		return "pg_decimal_series($1, $2, $3)"
	}
	if len(arguments) != len(items) || (r.zone == zoneUTC && !slices.ContainsFunc(arguments, isString)) {
		return ""
	}
	for i, argument := range arguments[:2] {
		switch other := arguments[1-i]; {
		case isString(argument) && !isString(other) && (r.zone == zoneUTC || castsTo(other, "TIMESTAMP")):
			items[i] += "::TIMESTAMP"
		case isString(argument):
			items[i] += "::TIMESTAMPTZ"
		case r.zone != zoneUTC:
			items[i] = "replace_type(" + items[i] + ", NULL::DATE, NULL::TIMESTAMPTZ)"
		}
	}
	if isString(arguments[2]) {
		items[2] += "::INTERVAL"
	}
	return "generate_series(" + strings.Join(items, ", ") + ")"
}

// markSeries makes generate_series in a select list return rows, also inside casts and operators.
func markSeries(expressions []node) {
	for _, n := range expressions {
		if isSeries(n) {
			wrap(n, "unnest($1)")
		} else if n.text(keyClass) == "CAST" || n[keyIsOperator] == true {
			markSeries(append(nodes(n.list(keyChildren)), n.child(keyChild)))
		}
	}
}

// withoutCalendar returns a replacement for a bucket of the column time that is several times as fast in a scan. The
// macros check the column's type.
func (r *run) withoutCalendar(n node) (sql string, arguments []node) {
	name, arguments := operation(n)
	if castsTo(n, "DATE", "TIMESTAMP") {
		arguments = []node{n.child(keyChild)}
	}
	switch unit := strings.ToLower(stringOf(n.item(keyChildren, 0))); {
	case !r.instants, r.zone != zoneUTC, len(arguments) == 0,
		!sameName(lastName(arguments[len(arguments)-1]), columnTime), n[keyTryCast] == true:
	case castsTo(n, "DATE", "TIMESTAMP"):
		return "pg_utc_local($1)::" + valueType(n), arguments
	case name == "date_trunc" && units[unit] > 0:
		return callOf("pg_utc_trunc", arguments...)
	case name == "date_part" && units[unit] > 0:
		return "date_part($1, pg_utc_local($2))", arguments
	case units[name] > 0 && len(arguments) == 1:
		return name + "(pg_utc_local($1))", arguments
	}
	return "", nil
}
