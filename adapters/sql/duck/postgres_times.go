package duck

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// castsTo reports whether n is a cast to a type with one of the names.
func castsTo(n node, names ...string) bool {
	to := n.child("cast_type")
	return slices.Contains(names, strings.ToUpper(cmp.Or(to.child("type_info").text("name"), to.text("id"))))
}

// plainTimestamps are timestamp and its variants with a precision.
var plainTimestamps = []string{"TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS"}

// timeCasts returns the origins that casts give to times, by byte offset.
func timeCasts(parsed node) map[int]origin {
	casts := map[int]origin{}
	parsed.walk(func(n node) {
		switch at := n.number("query_location"); {
		case at < 0:
		case castsTo(n, plainTimestamps...):
			casts[at] = fromZoneless
		case castsTo(n, "TIMESTAMPTZ", typeInstant):
			casts[at] = fromUTC
		}
	})
	return casts
}

// postgresConversion is conversion without the exceptions for UTC and for two in a row.
func (l *lineage) postgresConversion(call node) origin {
	from := l.expression(call.item("children", 1))
	readsAsLocal := typeOf(call) == typeInstant
	l.mark(call, readsAsLocal && from == fromUTC)
	if from == fromUTC || (!readsAsLocal && from != fromLocal) {
		return fromLocal
	}
	return fromUTC
}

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

// localOperands returns the expressions that are cast to a timestamp without a zone, or compared with a sample's local
// time. DuckDB cannot infer that type for a parameter, since UTC times are a TIMESTAMP, too.
func localOperands(parsed node) (found []node) {
	parsed.walk(func(n node) {
		compared := []node{n.child("left"), n.child("right"), n.child("input"), n.child("lower"), n.child("upper")}
		if slices.ContainsFunc(compared, isLocalSampleTime) {
			found = append(found, compared...)
		}
		if castsTo(n, "TIMESTAMP") {
			found = append(found, n.child("child"))
		}
	})
	return found
}

// isLocalSampleTime reports whether n is the column time in a zone, or a bucket of that.
func isLocalSampleTime(n node) bool {
	switch n.text("function_name") {
	case "date_trunc", "time_bucket":
		return isLocalSampleTime(n.item("children", 1))
	case atTimeZone:
		return sameName(lastName(n.item("children", 1)), columnTime)
	case "local_time":
		return sameName(lastName(n.item("children", 0)), columnTime)
	}
	return false
}

var abbreviatedZone = regexp.MustCompile(`^[a-z]{3}([+-][\d:]+)?$`)

// rejectAmbiguousZones rejects zones that DuckDB and PostgreSQL may read differently. For DuckDB, BST is in Bangladesh,
// CET has summer time, and UTC+2 is east of Greenwich.
func rejectAmbiguousZones(parsed node) error {
	for _, call := range parsed.find(isAtTimeZone) {
		zone := stringOf(call.item("children", 0))
		if lower := strings.ToLower(zone); abbreviatedZone.MatchString(lower) && !utcNames[lower] {
			return fault.Newf(fault.Invalid, CodeInvalid,
				"the time zone %q is ambiguous; write a name such as 'Europe/Rome'", zone)
		}
	}
	return nil
}

func isSeries(n node) bool { return n.text("function_name") == "generate_series" }

// typedSeries returns the SQL that gives types to the strings in a generate_series of times, or "" if it has none.
func typedSeries(arguments []node) string {
	types := []string{"TIMESTAMP", "TIMESTAMP", "INTERVAL"}
	isString := func(n node) bool { return stringOf(n) != "" }
	if len(arguments) != len(types) || !slices.ContainsFunc(arguments, isString) {
		return ""
	}
	if isString(arguments[0]) && isString(arguments[1]) {
		types[0] = "TIMESTAMPTZ"
	}
	items := make([]string, len(types))
	for i, argument := range arguments {
		items[i] = "$" + strconv.Itoa(i+1)
		if isString(argument) {
			items[i] += "::" + types[i]
		}
	}
	return "generate_series(" + strings.Join(items, ", ") + ")"
}

// selectedSeries returns the calls of generate_series among expressions, also inside casts and operators.
func selectedSeries(expressions []node) (calls []node) {
	for _, n := range expressions {
		if isSeries(n) {
			calls = append(calls, n)
		} else if n.text("class") == "CAST" || n["is_operator"] == true {
			calls = append(calls, selectedSeries(append(nodes(n.list("children")), n.child("child")))...)
		}
	}
	return calls
}

// unnestSeries makes generate_series in a select list return rows. DuckDB returns one list.
func (t *translation) unnestSeries(parsed node) error {
	var calls []node
	parsed.walk(func(n node) { calls = append(calls, selectedSeries(nodes(n.list("select_list")))...) })
	for _, call := range slices.Backward(calls) {
		rows, err := t.substitute("unnest($1)", []node{call})
		if err != nil {
			return err
		}
		call.replaceWith(rows)
	}
	return nil
}
