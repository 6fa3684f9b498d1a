package duck

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/pushdown"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

const messageWindowZone = "the windows of aggregate() follow %s, but the statement takes their date or hour in " +
	"another zone, which can give the day or month before; use the column local_start, or local_time(window_end, " +
	"'%[1]s'), or for UTC local_time(time, 'UTC')"

const messageLocalStart = "local_start is compared with an instant, such as now(), and so would be off by its UTC offset; " +
	"compare the column time with instants, and local_start with dates"

// calendarFunctions depend on the zone in which they get a time. The last ones examine its text.
var calendarFunctions = tree.SetOf(
	`year isoyear quarter month monthname week weekofyear yearweek day dayofmonth dayofweek
	dayofyear dayname weekday isodow last_day hour strftime date_part datepart date_trunc datetrunc time_bucket
	left substr substring array_slice starts_with ~~ like_escape`,
)

// zonelessUnit matches the first arguments of date_part and date_trunc that name no part of a calendar.
var zonelessUnit = regexp.MustCompile(`(?i)^(epoch|(minute|(milli|micro)?second)s?)$`)

// midnight matches a date, or its first instant without an offset.
var midnight = regexp.MustCompile(`^\d{4}-\d\d-\d\d([ T]00:00[:.0]*)?$`)

// checkWindowZones rejects a statement that names the zone of its windows, and then labels or selects them in another.
func (r *run) checkWindowZones() error {
	namesZone := func(call *tree.Node) bool {
		return call.Contains(func(n *tree.Node) bool { return tree.SameName(n.Text(), "timezone") })
	}
	if !slices.ContainsFunc(tree.TableCalls(r.stmt.Root, aggregateTable), namesZone) {
		return nil
	}
	plan, err := r.tables.planner().Bound(r.stmt.SQL())
	if err != nil { // if the statement is invalid, running it reports why
		return nil //nolint:nilerr // see above
	}
	checked := map[string]bool{}
	plan.Walk(func(op *tree.Operator) {
		if zone := r.tables.tableOf(op).zone; zone != "" && !checked[zone] {
			checked[zone] = true
			r.checkWindows(plan, zone)
		}
	})
	return nil
}

// checkWindows is checkWindowZones for the windows of one zone.
func (r *run) checkWindows(plan *tree.Plan, zone string) {
	if tree.SameName(zone, r.zone) || (isUTC(zone) && isUTC(r.zone)) {
		return
	}
	w := r.traceWindows(plan, zone, boundInOtherZone)
	if w.isMisread || w.comparesLocalStart {
		shown := r.originOfBounds(zone)
		if shown == boundInOwnZone {
			return
		}
		w = r.traceWindows(plan, zone, shown)
	}
	if w.isMisread {
		r.notices.reject(fmt.Sprintf(messageWindowZone, zone))
	}
	if w.comparesLocalStart {
		r.notices.reject(messageLocalStart)
	}
}

// originOfBounds returns how the statement's zone shows the bounds of the windows of another zone that it has read.
// Midnight in New York, for example, has the same date in UTC.
func (r *run) originOfBounds(zone string) origin {
	bounds := map[string]bool{}
	for _, t := range r.tables.aggregates {
		if t.zone != zone || !isWindowBound(t, 0) {
			continue
		}
		for _, group := range t.heldSeries() {
			for i := range group.Columns[0].Len() {
				bounds[strconv.FormatInt(group.Columns[0].At(i), 10)] = true
				bounds[strconv.FormatInt(int64(group.Measures[t.columns[1].measure-1][i]), 10)] = true
			}
		}
	}
	same, _, _ := r.db.query(fmt.Sprintf(`SELECT CASE WHEN count(*) FILTER (own <> shown) = 0 THEN 'time'
			WHEN bool_and(own::DATE = shown::DATE) THEN 'date' ELSE '' END
		FROM (SELECT timezone(%s, bound) AS own, timezone(%s, bound) AS shown
			FROM (SELECT make_timestamptz(unnest(%s::BIGINT[])) AS bound))`,
		tree.QuoteString(zone), tree.QuoteString(r.zone),
		tree.QuoteString("["+strings.Join(slices.Collect(maps.Keys(bounds)), ",")+"]")))
	switch same {
	case "time":
		return boundInOwnZone
	case "date":
		return boundOnOwnDate
	}
	return boundInOtherZone
}

// traceWindows follows the bounds of the windows of a zone, which have the origin shown, through a plan.
func (r *run) traceWindows(plan *tree.Plan, zone string, shown origin) *windowZone {
	w := &windowZone{formatsDates: formatsOnlyDates(r.stmt.Root)}
	w.flow.Expression = w.follow
	w.flow.Source = func(get *tree.Operator, column int, input []origin) origin {
		t := r.tables.tableOf(get)
		var bounds origin
		if t.zone == zone {
			bounds = shown
		}
		if from, isTime := t.originOfTime(column, bounds); isTime {
			return from
		}
		return tree.ItemAt(input, 0)
	}
	w.flow.Run(plan)
	return w
}

// formatsOnlyDates reports whether all lambdas of a statement's plan that get a time are those of to_char with the
// format of a date. The plan itself does not show that, since the macro has a branch for each pattern.
func formatsOnlyDates(parsed *tree.Node) bool {
	isToChar := func(n *tree.Node) bool { return tree.BaseName(n) == "to_char" }
	return parsed.Contains(isToChar) && !parsed.Contains(func(n *tree.Node) bool {
		showsClock := isToChar(n) && clockPatterns.MatchString(cmp.Or(n.Arg(1).Text(), "HH"))
		return showsClock || n.Kind() == tree.KindLambda
	})
}

// clockPatterns matches the formats of to_char that show the hour or the zone.
var clockPatterns = regexp.MustCompile(`(?i)HH|MI|SSSS|[AP]\.?M|TZ|OF`)

// windowZone follows the bounds of the windows of one zone through a plan.
type windowZone struct {
	flow               tree.Flow[origin]
	parameter          origin // of the current lambda
	formatsDates       bool   // see formatsOnlyDates
	isMisread          bool   // a calendar part is taken in another zone
	comparesLocalStart bool   // with an instant
}

// follow returns whether an expression is such a bound, and in which zone.
func (w *windowZone) follow(n *tree.Bound) (from origin) {
	switch n.Class {
	case tree.BoundColumn:
		from = w.flow.Column(n)
	case tree.BoundRef:
		from = w.parameter
	case tree.BoundAggregate, tree.BoundWindow:
		from = firstArgument(n, w.follow)
	default:
		from = w.followOperands(n)
	}
	from &= boundInOwnZone | boundInOtherZone | boundOnOwnDate | fromLocal
	if from&boundOnOwnDate != 0 &&
		shiftFunctions[n.Name] { // A second before the end of a day may be in the next.
		from |= boundInOtherZone
	}
	switch kind := n.Type.ID(); {
	case from == 0:
	case isConversion(n) && kind != tree.TypeInstant: // The statement names the zone that it means.
		return boundInOwnZone
	case isConversion(n):
		return from &^ fromLocal
	case formatsInstant(n):
	case takesCalendarPart(n):
		w.noteUse(from, takesOnlyDate(n) || (w.parameter != 0 && w.formatsDates))
	case n.Left != tree.Absent, n.Op.IsComparison():
		w.checkComparison(n, from)
	case kind == "", kind == "VARCHAR", kind == "LIST", kind == "STRUCT", strings.HasPrefix(kind, "TIMESTAMP"):
		return from
	}
	return 0
}

// followOperands returns the origin of the operands of an expression, or of its lambda, as to_char has one.
func (w *windowZone) followOperands(n *tree.Bound) (from origin) {
	for _, operand := range n.Parts {
		if operand.Role != tree.RoleData || n.Lambda == tree.Absent {
			from |= w.follow(operand)
		}
	}
	if n.Lambda != tree.Absent {
		outer := w.parameter
		w.parameter = from
		from = w.follow(n.Lambda)
		w.parameter = outer
	}
	return from
}

// noteUse records that the calendar of a value with this origin is used: only its date, or also its time of day.
func (w *windowZone) noteUse(from origin, onlyDate bool) {
	w.isMisread = w.isMisread || from&boundInOtherZone != 0 || (from&boundOnOwnDate != 0 && !onlyDate)
}

// shiftFunctions move a time by an interval.
var shiftFunctions = tree.SetOf("+ - add subtract date_add")

// formatOf returns the constant format of a call of strftime in a plan, or else "".
func formatOf(call *tree.Bound) string {
	if call.Name != "strftime" {
		return ""
	}
	return cmp.Or(firstString(call), call.Arg(1).Value.Text())
}

// instantFormat matches the formats of strftime that name their zone, and so are right in any.
var instantFormat = regexp.MustCompile(`%H.*(Z|%z|UTC)$`)

func formatsInstant(n *tree.Bound) bool { return instantFormat.MatchString(formatOf(n)) }

// takesOnlyDate reports whether an expression that takesCalendarPart is the same at all times of a day.
func takesOnlyDate(n *tree.Bound) bool {
	switch name := n.Name; name {
	case "strftime":
		return formatOf(n) != "" && pushdown.FormatWidth(formatOf(n)) == tree.Day
	case "date_part", "datepart", "date_trunc", "datetrunc":
		return tree.Units[strings.TrimSuffix(strings.ToLower(firstString(n)), "s")] == tree.Day
	default:
		return n.Type.ID() == "DATE" || tree.Units[name] == tree.Day
	}
}

func takesCalendarPart(n *tree.Bound) bool {
	if kind := n.Type.ID(); kind == "DATE" || kind == "TIME" {
		return true
	}
	return calendarFunctions[n.Name] && !zonelessUnit.MatchString(firstString(n))
}

// checkComparison examines a comparison whose operands have this origin.
func (w *windowZone) checkComparison(comparison *tree.Bound, from origin) {
	hasDate, hasInstant := false, false
	for _, operand := range comparison.Parts {
		hasDate = hasDate || isDate(operand)
		hasInstant = hasInstant || operand.Type.ID() == tree.TypeInstant
	}
	if hasDate {
		w.noteUse(from, splitsAtMidnight(comparison))
	}
	w.comparesLocalStart = w.comparesLocalStart || (hasInstant && !hasDate && from&fromLocal != 0)
}

// splitsAtMidnight reports whether a comparison is such as time >= date or time < date.
func splitsAtMidnight(comparison *tree.Bound) bool {
	switch comparison.Op {
	case tree.OpGreaterOrEqual, tree.OpLess:
		return isDate(comparison.Right)
	case tree.OpLessOrEqual, tree.OpGreater:
		return isDate(comparison.Left)
	default:
		return false
	}
}

var calendarUnit = regexp.MustCompile(`(?i)^(day|week|month|quarter|year)s?$`)

// isDate reports whether an operand is the beginning of a day, in no particular zone.
func isDate(operand *tree.Bound) bool {
	return operand != tree.Absent && (operand.Type.ID() == "DATE" || isDate(operand.Operand) ||
		midnight.MatchString(operand.Value.Text()) ||
		(operand.Name == "date_trunc" && calendarUnit.MatchString(firstString(operand))))
}
