package duck

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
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
			r.checkWindows(parsed, plan, zone)
		}
	})
}

// checkWindows is checkWindowZones for the windows of one zone.
func (r *run) checkWindows(parsed, plan node, zone string) {
	if sameName(zone, r.zone) || (isUTC(zone) && isUTC(r.zone)) {
		return
	}
	w := traceWindows(parsed, plan, zone, boundInOtherZone)
	if w.isMisread || w.comparesLocalStart {
		shown := r.originOfBounds(zone)
		if shown == boundInOwnZone {
			return
		}
		w = traceWindows(parsed, plan, zone, shown)
	}
	if w.isMisread {
		r.reject(fmt.Sprintf(messageWindowZone, zone))
	}
	if w.comparesLocalStart {
		r.reject(messageLocalStart)
	}
}

// originOfBounds returns how the statement's zone shows the bounds of the windows of another zone that it has read.
// Midnight in New York, for example, has the same date in UTC.
func (r *run) originOfBounds(zone string) origin {
	bounds := map[string]bool{}
	for _, t := range r.aggregates {
		if t.zone != zone || !isWindowBound(t, 0) {
			continue
		}
		for _, group := range *t.held.Load() {
			for i := range group.Columns[0].Len() {
				bounds[strconv.FormatInt(group.Columns[0].At(i), 10)] = true
				bounds[strconv.FormatInt(int64(group.Measures[t.columns[1].measure-1][i]), 10)] = true
			}
		}
	}
	same, _, _ := r.db.query(fmt.Sprintf(`SELECT CASE WHEN count(*) FILTER (own <> shown) = 0 THEN 'time'
			WHEN bool_and(own::DATE = shown::DATE) THEN 'date' ELSE '' END
		FROM (SELECT timezone(%s, bound) AS own, timezone(%s, bound) AS shown
			FROM (SELECT make_timestamptz(unnest(%s::BIGINT[])) AS bound))`, quoteString(zone), quoteString(r.zone),
		quoteString("["+strings.Join(slices.Collect(maps.Keys(bounds)), ",")+"]")))
	switch same {
	case "time":
		return boundInOwnZone
	case "date":
		return boundOnOwnDate
	}
	return boundInOtherZone
}

// traceWindows follows the bounds of the windows of a zone, which have the origin shown, through a plan.
func traceWindows(parsed, plan node, zone string, shown origin) *windowZone {
	w := &windowZone{lineage: newLineage(), formatsDates: formatsOnlyDates(parsed)}
	w.originOf = w.follow
	w.boundsOf = func(call node) origin {
		if tableOf(call).zone != zone {
			return 0
		}
		return shown
	}
	w.operator(plan)
	return w
}

// formatsOnlyDates reports whether all lambdas of a statement's plan that get a time are those of to_char with the
// format of a date. The plan itself does not show that, since the macro has a branch for each pattern.
func formatsOnlyDates(parsed node) bool {
	isToChar := func(n node) bool { return bucketName(n) == "to_char" }
	return parsed.contains(isToChar) && !parsed.contains(func(n node) bool {
		showsClock := isToChar(n) && clockPatterns.MatchString(cmp.Or(stringOf(n.item(keyChildren, 1)), "HH"))
		return showsClock || n.text(keyClass) == "LAMBDA"
	})
}

// clockPatterns matches the formats of to_char that show the hour or the zone.
var clockPatterns = regexp.MustCompile(`(?i)HH|MI|SSSS|[AP]\.?M|TZ|OF`)

// windowZone follows the bounds of the windows of one zone through a plan.
type windowZone struct {
	*lineage
	formatsDates       bool // see formatsOnlyDates
	isMisread          bool // a calendar part is taken in another zone
	comparesLocalStart bool // with an instant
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
	from &= boundInOwnZone | boundInOtherZone | boundOnOwnDate | fromLocal
	if from&boundOnOwnDate != 0 &&
		shiftFunctions[n.text(keyName)] { // A second before the end of a day may be in the next.
		from |= boundInOtherZone
	}
	switch kind := typeOf(n); {
	case from == 0:
	case isConversion(n) && kind != typeInstant: // The statement names the zone that it means.
		return boundInOwnZone
	case isConversion(n):
		return from &^ fromLocal
	case formatsInstant(n):
	case takesCalendarPart(n):
		w.noteUse(from, takesOnlyDate(n) || (w.parameter != 0 && w.formatsDates))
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

// noteUse records that the calendar of a value with this origin is used: only its date, or also its time of day.
func (w *windowZone) noteUse(from origin, onlyDate bool) {
	w.isMisread = w.isMisread || from&boundInOtherZone != 0 || (from&boundOnOwnDate != 0 && !onlyDate)
}

// shiftFunctions move a time by an interval.
var shiftFunctions = setOf("+ - add subtract date_add")

// formatOf returns the constant format of a call of strftime in a plan, or else "".
func formatOf(call node) string {
	if call.text(keyName) != "strftime" {
		return ""
	}
	return cmp.Or(firstString(call), call.item(keyChildren, 1).child(keyValue).text(keyValue))
}

// instantFormat matches the formats of strftime that name their zone, and so are right in any.
var instantFormat = regexp.MustCompile(`%H.*(Z|%z|UTC)$`)

func formatsInstant(n node) bool { return instantFormat.MatchString(formatOf(n)) }

// takesOnlyDate reports whether an expression that takesCalendarPart is the same at all times of a day.
func takesOnlyDate(n node) bool {
	switch name := n.text(keyName); name {
	case "strftime":
		return formatOf(n) != "" && formatWidth(formatOf(n)) == day
	case "date_part", "datepart", "date_trunc", "datetrunc":
		return units[strings.TrimSuffix(strings.ToLower(firstString(n)), "s")] == day
	default:
		return typeOf(n) == "DATE" || units[name] == day
	}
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
	if hasDate {
		w.noteUse(from, splitsAtMidnight(comparison))
	}
	w.comparesLocalStart = w.comparesLocalStart || (hasInstant && !hasDate && from&fromLocal != 0)
}

// splitsAtMidnight reports whether a comparison is such as time >= date or time < date.
func splitsAtMidnight(comparison node) bool {
	left, right := comparison.child(keyLeft), comparison.child(keyRight)
	if left == nil {
		left, right = comparison.item(keyChildren, 0), comparison.item(keyChildren, 1)
	}
	switch comparison.text(keyType) {
	case "COMPARE_GREATERTHANOREQUALTO", "COMPARE_LESSTHAN":
		return isDate(right)
	case "COMPARE_LESSTHANOREQUALTO", "COMPARE_GREATERTHAN":
		return isDate(left)
	}
	return false
}

var calendarUnit = regexp.MustCompile(`(?i)^(day|week|month|quarter|year)s?$`)

// isDate reports whether an operand is the beginning of a day, in no particular zone.
func isDate(operand node) bool {
	return operand != nil && (typeOf(operand) == "DATE" || isDate(operand.child(keyChild)) ||
		midnight.MatchString(operand.child(keyValue).text(keyValue)) ||
		(operand.text(keyName) == "date_trunc" && calendarUnit.MatchString(firstString(operand))))
}
