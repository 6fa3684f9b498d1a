package duck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const warningWindowZone = "the windows of aggregate() follow %s, but the statement takes their date or hour in " +
	"another zone, which can give the day or month before; use the column local_start, or local_time(window_end, '%[1]s')"

// calendarFunctions depend on the zone in which they get a time. The last ones cut its text.
var calendarFunctions = setOf(`year isoyear quarter month monthname week weekofyear yearweek day dayofmonth dayofweek
	dayofyear dayname weekday isodow last_day hour strftime date_part datepart date_trunc datetrunc time_bucket
	left substr substring array_slice`)

// zonelessUnit matches the first arguments of date_part and date_trunc that name no part of a calendar.
var zonelessUnit = regexp.MustCompile(`(?i)^(epoch|(minute|(milli|micro)?second)s?)$`)

var plainDate = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)

// warnOfWindowZones warns if a statement names the zone of its windows, and then labels or selects them in another.
func (r *run) warnOfWindowZones(parsed node) {
	namesZone := func(call node) bool {
		return len(call.find(func(n node) bool { return sameName(stringOf(n), "timezone") })) > 0
	}
	if !slices.ContainsFunc(tableCalls(parsed, aggregateTable), namesZone) {
		return
	}
	plan, err := r.db.plan(r.sql)
	if err != nil { // if the statement is invalid, running it reports why
		return
	}
	checked := map[string]bool{}
	plan.walk(func(op node) {
		if zone := zoneArgument(op); zone != "" && !checked[zone] {
			checked[zone] = true
			if r.misreadsWindows(plan, zone) {
				r.warn(fmt.Sprintf(warningWindowZone, zone))
			}
		}
	})
}

// zoneArgument returns the argument timezone of an operator that calls aggregate(), or else "".
func zoneArgument(op node) string {
	if op.text(keyName) != aggregateTable {
		return ""
	}
	for pair := range slices.Chunk(nodes(op.item(keyParameters, 0).child(keyValue).list(keyChildren)), 2) {
		if len(pair) == 2 && sameName(pair[0].text(keyValue), "timezone") {
			return pair[1].text(keyValue)
		}
	}
	return ""
}

// misreadsWindows reports whether a plan takes a calendar part of the windows of one zone in another.
func (r *run) misreadsWindows(plan node, zone string) bool {
	w := &windowZone{lineage: newLineage(), zone: zone}
	w.originOf = w.follow
	w.boundsOf = func(call node) origin {
		if zoneArgument(call) != zone {
			return 0
		}
		return w.shownIn(r.zone)
	}
	w.operator(plan)
	return w.isMisread
}

// windowZone follows the bounds of the windows of one zone through a plan.
type windowZone struct {
	*lineage
	zone      string
	isMisread bool
}

// shownIn returns the origin of a bound in a zone. One that is computed, and so "", may be the right one.
func (w *windowZone) shownIn(zone string) origin {
	if zone == "" || sameName(zone, w.zone) || (isUTC(zone) && isUTC(w.zone)) {
		return boundInOwnZone
	}
	return boundInOtherZone
}

// follow returns whether an expression is such a bound, and in which zone.
func (w *windowZone) follow(n node) (from origin) {
	switch n.text(keyExpressionClass) {
	case "BOUND_COLUMN_REF":
		binding := n.child(keyBinding)
		from = originAt(w.tables[binding.number(keyTableIndex)], binding.number(keyColumnIndex))
	case "BOUND_REF":
		from = w.parameter
	case "BOUND_AGGREGATE", "BOUND_WINDOW":
		from = w.aggregate(n)
	default:
		from = w.followOperands(n)
	}
	from &= boundInOwnZone | boundInOtherZone
	switch kind := typeOf(n); {
	case from == 0:
	case isConversion(n) && kind != typeInstant:
		return w.shownIn(firstString(n))
	case takesCalendarPart(n):
		w.isMisread = w.isMisread || from&boundInOtherZone != 0
	case n[keyLeft] != nil, n[keyLower] != nil: // a comparison, which has no type in a plan
		n.each(func(operand node) { w.isMisread = w.isMisread || (from&boundInOtherZone != 0 && isDate(operand)) })
	case kind == "", kind == "VARCHAR", kind == "LIST", kind == "STRUCT", strings.HasPrefix(kind, "TIMESTAMP"):
		return from
	}
	return 0
}

// followOperands returns the origin of the operands of an expression, or of its lambda, as to_char has one.
func (w *windowZone) followOperands(n node) (from origin) {
	lambda := n.child(keyFunctionData).child(keyLambdaExpr)
	n.each(func(operand node) {
		if operand[keyLambdaExpr] == nil {
			from |= w.follow(operand)
		}
	})
	if lambda != nil {
		outer := w.parameter
		w.parameter = from
		from = w.follow(lambda)
		w.parameter = outer
	}
	return from
}

func takesCalendarPart(n node) bool {
	if kind := typeOf(n); kind == "DATE" || kind == "TIME" {
		return true
	}
	return calendarFunctions[n.text(keyName)] && !zonelessUnit.MatchString(firstString(n))
}

// isDate reports whether an operand is a date, which a comparison with a time takes for midnight.
func isDate(operand node) bool {
	return operand != nil && (typeOf(operand) == "DATE" || isDate(operand.child(keyChild)) ||
		plainDate.MatchString(operand.child(keyValue).text(keyValue)))
}
