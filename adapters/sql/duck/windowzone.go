package duck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const messageWindowZone = "the windows of aggregate() follow %s, but the statement takes their date or hour in " +
	"another zone, which can give the day or month before; use the column local_start, or local_time(window_end, " +
	"'%[1]s'), or for UTC local_time(time, 'UTC')"

const messageLocalStart = "local_start is compared with an instant, such as now(), and so would be off by its UTC offset; " +
	"compare the column time with instants, and local_start with dates"

// calendarFunctions depend on the zone in which they get a time. The last ones examine its text.
var calendarFunctions = setOf(`year isoyear quarter month monthname week weekofyear yearweek day dayofmonth dayofweek
	dayofyear dayname weekday isodow last_day hour strftime date_part datepart date_trunc datetrunc time_bucket
	left substr substring array_slice starts_with ~~ like_escape`)

// zonelessUnit matches the first arguments of date_part and date_trunc that name no part of a calendar.
var zonelessUnit = regexp.MustCompile(`(?i)^(epoch|(minute|(milli|micro)?second)s?)$`)

// midnight matches a date, or its first instant without an offset.
var midnight = regexp.MustCompile(`^\d{4}-\d\d-\d\d([ T]00:00[:.0]*)?$`)

// checkWindowZones rejects a statement that names the zone of its windows, and then labels or selects them in another.
func (r *run) checkWindowZones(parsed node) {
	namesZone := func(call node) bool {
		return len(call.find(func(n node) bool { return sameName(stringOf(n), "timezone") })) > 0
	}
	if !slices.ContainsFunc(tableCalls(parsed, aggregateTable), namesZone) {
		return
	}
	plan, err := r.boundPlan(r.sql)
	if err != nil { // if the statement is invalid, running it reports why
		return
	}
	checked := map[string]bool{}
	plan.walk(func(op node) {
		if zone := tableOf(op).zone; zone != "" && !checked[zone] {
			checked[zone] = true
			r.checkWindows(plan, zone)
		}
	})
}

// checkWindows is checkWindowZones for the windows of one zone.
func (r *run) checkWindows(plan node, zone string) {
	w := &windowZone{lineage: newLineage(), zone: zone}
	w.originOf = w.follow
	w.boundsOf = func(call node) origin {
		if tableOf(call).zone != zone {
			return 0
		}
		return w.shownIn(r.zone)
	}
	w.operator(plan)
	if w.isMisread {
		r.reject(fmt.Sprintf(messageWindowZone, zone))
	}
	if w.comparesLocalStart && w.shownIn(r.zone) == boundInOtherZone {
		r.reject(messageLocalStart)
	}
}

// windowZone follows the bounds of the windows of one zone through a plan.
type windowZone struct {
	*lineage
	zone               string
	isMisread          bool // a calendar part is taken in another zone
	comparesLocalStart bool // with an instant
}

// shownIn returns the origin of a bound in a zone.
func (w *windowZone) shownIn(zone string) origin {
	if sameName(zone, w.zone) || (isUTC(zone) && isUTC(w.zone)) {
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
	from &= boundInOwnZone | boundInOtherZone | fromLocal
	switch kind := typeOf(n); {
	case from == 0:
	case isConversion(n) && kind != typeInstant: // The statement names the zone that it means.
		return boundInOwnZone
	case isConversion(n):
		return from &^ fromLocal
	case takesCalendarPart(n):
		w.isMisread = w.isMisread || from&boundInOtherZone != 0
	case n[keyLeft] != nil, n[keyLower] != nil, strings.HasPrefix(n.text(keyType), "COMPARE_"):
		w.checkComparison(n, from)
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

// checkComparison examines a comparison whose operands have this origin.
func (w *windowZone) checkComparison(comparison node, from origin) {
	hasDate, hasInstant := false, false
	comparison.each(func(operand node) {
		hasDate = hasDate || isDate(operand)
		hasInstant = hasInstant || typeOf(operand) == typeInstant
	})
	w.isMisread = w.isMisread || (hasDate && from&boundInOtherZone != 0)
	w.comparesLocalStart = w.comparesLocalStart || (hasInstant && !hasDate && from&fromLocal != 0)
}

var calendarUnit = regexp.MustCompile(`(?i)^(day|week|month|quarter|year)s?$`)

// isDate reports whether an operand is the beginning of a day, in no particular zone.
func isDate(operand node) bool {
	return operand != nil && (typeOf(operand) == "DATE" || isDate(operand.child(keyChild)) ||
		midnight.MatchString(operand.child(keyValue).text(keyValue)) ||
		(operand.text(keyName) == "date_trunc" && calendarUnit.MatchString(firstString(operand))))
}
