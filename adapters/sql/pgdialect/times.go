package pgdialect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// looseTime matches the strings that PostgreSQL reads as a timestamptz, and DuckDB rejects or reads differently.
var looseTime = regexp.MustCompile(
	`^(now|today|tomorrow|yesterday)$|^\d{4}-\d\d-\d\d(t| [Z+-]|[T ]\d\d:\d\d[Z+-]|[T ][\d:.]+ \S)`)

// translateZones gives PostgreSQL's meaning to the strings around AT TIME ZONE, once parameters have their values.
func (d *Dialect) translateZones() error {
	d.stmt.Root.Walk(func(n *tree.Node) {
		zone := n.Arg(2)
		if tree.IsAtTimeZone(n) && len(n.Args()) == 2 {
			zone = n.Arg(0)
			if moment := n.Arg(1); moment.Text() != "" {
				tree.Wrap(moment, "$1::TIMESTAMPTZ")
			}
		} else if n.FunctionName() != "date_trunc/3" {
			return
		}
		if !strings.Contains(zone.Text(), "/") && !tree.SameName(zone.Text(), tree.ZoneUTC) {
			tree.Wrap(zone, "pg_zone($1)")
		}
	})
	if !d.stmt.Root.Contains(tree.IsWrapped) {
		return nil
	}
	return d.rewriteMarked()
}

var mayReturnNanoseconds = tree.SetOf("make_timestamp_ns strptime try_strptime")

// isExtract reports whether a call of date_part was written as extract, which returns a numeric.
func isExtract(call *tree.Node) bool { return tree.As[tree.Call](call).Schema != "" }

// extraction returns the SQL that replaces a call of date_part, or "" if it stays.
func extraction(call *tree.Node) string {
	function := strings.TrimPrefix(tree.As[tree.Call](call).Schema+".date_part", ".")
	switch strings.ToLower(call.Arg(0).Text()) {
	case "", "epoch", "julian", "jd":
		return ""
	case "second", "seconds", "sec", "secs", "s":
		return function + "('microsecond', $2) / 1e6"
	case "millisecond", "milliseconds", "msec", "msecs", "ms":
		return function + "('microsecond', $2) / 1e3"
	}
	return function + "($1, $2)::HUGEINT" // a numeric for clients: it has no decimals, but / keeps the fraction
}

// typedSeries returns the SQL that gives PostgreSQL's types to the arguments of generate_series, or "" if they stay.
func (d *Dialect) typedSeries(arguments []*tree.Node) string {
	isString := func(n *tree.Node) bool { return n.Text() != "" }
	items := []string{"$1", "$2", "$3"}
	if len(arguments) == len(items) && arguments[2].TypeID() == "DECIMAL" {
		return "pg_decimal_series($1, $2, $3)"
	}
	if len(arguments) != len(items) || (d.zone == tree.ZoneUTC && !slices.ContainsFunc(arguments, isString)) {
		return ""
	}
	for i, argument := range arguments[:2] {
		switch other := arguments[1-i]; {
		case isString(argument) && !isString(other) && (d.zone == tree.ZoneUTC || other.CastsTo("TIMESTAMP")):
			items[i] += "::TIMESTAMP"
		case isString(argument):
			items[i] += "::TIMESTAMPTZ"
		case d.zone != tree.ZoneUTC:
			items[i] = "replace_type(" + items[i] + ", NULL::DATE, NULL::TIMESTAMPTZ)"
		}
	}
	if isString(arguments[2]) {
		items[2] += "::INTERVAL"
	}
	return "generate_series(" + strings.Join(items, ", ") + ")"
}

// markSeries makes generate_series in a select list return rows, also inside casts and operators.
func markSeries(expressions []*tree.Node) {
	for _, n := range expressions {
		if tree.IsSeries(n) {
			tree.Wrap(n, "unnest($1)")
		} else if n.Kind() == tree.KindCast || tree.Peek[tree.Call](n).IsOperator {
			markSeries(append(slices.Clone(n.Args()), n.Operand()))
		}
	}
}

// WithoutCalendar returns a replacement for a bucket of the column time that is several times as fast in a scan. The
// macros check the column's type. It is for statements in which time is a TIMESTAMPTZ.
func (d *Dialect) WithoutCalendar(n *tree.Node) (sql string, arguments []*tree.Node) {
	name, arguments := tree.Operation(n)
	if n.CastsTo("DATE", "TIMESTAMP") {
		arguments = []*tree.Node{n.Operand()}
	}
	switch unit := strings.ToLower(n.Arg(0).Text()); {
	case d.zone != tree.ZoneUTC, len(arguments) == 0,
		!tree.SameName(arguments[len(arguments)-1].ColumnName(), tree.ColumnTime), tree.Peek[tree.Cast](n).Try:
	case n.CastsTo("DATE", "TIMESTAMP"):
		return "pg_utc_local($1)::" + n.TypeID(), arguments
	case name == "date_trunc" && tree.Units[unit] > 0:
		return callOf("pg_utc_trunc", arguments...)
	case name == "date_part" && tree.Units[unit] > 0:
		return "date_part($1, pg_utc_local($2))", arguments
	case tree.Units[name] > 0 && len(arguments) == 1:
		return name + "(pg_utc_local($1))", arguments
	}
	return "", nil
}

// NeedsPlainTimestamps reports whether time must be a TIMESTAMP, because the statement combines it with a TIMESTAMP_NS.
// DuckDB rejects that for a TIMESTAMPTZ. In UTC, and without AT TIME ZONE, both types mean the same.
func (d *Dialect) NeedsPlainTimestamps() bool {
	isSource := func(n *tree.Node) bool { return n.CastsTo("TIMESTAMP_NS") || mayReturnNanoseconds[n.FunctionName()] }
	if d.zone != tree.ZoneUTC || !d.stmt.Root.Contains(isSource) || d.stmt.Root.Contains(tree.IsAtTimeZone) {
		return false
	}
	err := d.host.Check(d.stmt.SQL())
	return err != nil && strings.Contains(err.Error(), "TIMESTAMP_NS")
}
