package duck

import (
	"cmp"
	"slices"
	"strings"
)

// origin is the set of things that a value of a plan is computed from.
type origin uint16

const (
	fromUTC      origin = 1 << iota // the time of a sample, or another instant
	fromLocal                       // a local time
	fromZoneless                    // a cast to PostgreSQL's timestamp, which yields to an instant
	fromFloat                       // a double that is no numeric in PostgreSQL
	fromEpoch                       // a Unix time, which has 16 digits
	fromBigint                      // an integer that is at least a bigint in PostgreSQL
	// containsLocal marks a nested value with a local time in it, even if a UTC time beside that takes precedence.
	containsLocal
	// Only the results of sum and avg themselves have one of these.
	sumOfDoubles
	sumOfExactType
	// Only windowZone uses these, for the bounds of windows as the clocks of their own zone, or of another, show them.
	boundInOwnZone
	boundInOtherZone
	boundOnOwnDate // in another zone, in which it has the same date
	fromFraction   // a parameter that textFlow follows
)

func (o origin) isLocal() bool { return o&fromLocal != 0 || o&(fromZoneless|fromUTC) == fromZoneless }

// hasLocal reports whether a value is a local time, or contains one.
func (o origin) hasLocal() bool { return o.isLocal() || o&containsLocal != 0 }

func originAt(columns []origin, i int) origin {
	if i < 0 || i >= len(columns) {
		return 0
	}
	return columns[i]
}

// union combines rows of origins column by column.
func union(rows [][]origin) (columns []origin) {
	for _, row := range rows {
		for i, o := range row {
			if i == len(columns) {
				columns = append(columns, 0)
			}
			columns[i] |= o
		}
	}
	return columns
}

const typeInstant = "TIMESTAMP WITH TIME ZONE"

var nestedTypes = setOf("LIST ARRAY STRUCT TUPLE MAP UNION")

func typeOf(expression node) string { return expression.child(keyReturnType).text(keyID) }

// expressions returns the origins of the expressions in a node or a list of nodes.
func (l *lineage) expressions(value any) (origins []origin) {
	eachIn(value, func(n node) { origins = append(origins, l.originOf(n)) })
	return origins
}

// expression returns the origin of an expression of the plan, and marks the calls in it.
func (l *lineage) expression(n node) (from origin) {
	switch class := n.text(keyExpressionClass); {
	case class == "BOUND_COLUMN_REF":
		from = l.column(n)
	case class == "BOUND_REF":
		from = l.parameter
	case class == "BOUND_AGGREGATE", class == "BOUND_WINDOW":
		from = l.aggregate(n)
	case isConversion(n):
		from = l.conversion(n)
	default:
		from = l.operands(n)
	}
	if l.zoneless[offsetOf(n)] {
		from = from&fromLocal | fromZoneless
	}
	kind := typeOf(n)
	if from&fromUTC != 0 || (!slices.Contains(plainTimestamps, kind) && kind != "LIST" && kind != "") {
		from &^= fromZoneless
	}
	if nestedTypes[kind] && from&fromLocal != 0 {
		from |= containsLocal
	} else if !nestedTypes[kind] && kind != "" {
		from &^= containsLocal
	}
	switch {
	case kind == "BOOLEAN":
		return 0
	case kind == typeInstant && l.zoneless != nil:
		return fromUTC
	case kind == typeInstant:
		return cmp.Or(from, fromUTC)
	case kind == "DATE", kind == "VARCHAR", n.text(keyName) == "make_timestamp" && len(n.list(keyChildren)) > 1:
		return from &^ fromUTC // calendar fields, which AT TIME ZONE places in a zone
	}
	return from
}

// column returns the origin of a column reference. The reference to an aggregate has the position of its call.
func (l *lineage) column(reference node) origin {
	binding := reference.child(keyBinding)
	from := originAt(l.tables[binding.number(keyTableIndex)], binding.number(keyColumnIndex))
	if from&(sumOfDoubles|sumOfExactType) != 0 {
		l.mark(reference, from&sumOfDoubles != 0)
	}
	return from & (fromUTC | fromLocal | fromZoneless | containsLocal)
}

// aggregate returns the origin of an aggregate or window function, whose values come from its first argument.
func (l *lineage) aggregate(call node) origin {
	for part, value := range call {
		if part != keyChildren {
			l.expressions(value)
		}
	}
	from := originAt(l.expressions(call[keyChildren]), 0)
	switch {
	case compensatedName(call.text(keyName)) == "":
		return from
	case typeOf(call.item(keyChildren, 0)) == "DOUBLE",
		call.item(keyChildren, 0).child(keyValue).child(keyType).text(keyID) == "DOUBLE":
		l.summed[offsetOf(call.item(keyChildren, 0))] = true
		return from | sumOfDoubles
	}
	return from | sumOfExactType
}

// operands returns the origin of any other expression. Times take precedence over other operands: a UTC time minus a
// number of local hours is a UTC time.
func (l *lineage) operands(n node) origin {
	var times, others origin
	for part, value := range n {
		if part == keyFunctionData {
			continue
		}
		eachIn(value, func(operand node) {
			kind := cmp.Or(typeOf(operand), typeOf(operand.child(keyThenExpr)))
			if strings.HasPrefix(kind, "TIMESTAMP") || kind == "DATE" {
				times |= l.expression(operand)
			} else {
				others |= l.expression(operand)
			}
		})
	}
	from := cmp.Or(times, others) | others&containsLocal
	if lambda := n.child(keyFunctionData).child(keyLambdaExpr); lambda != nil {
		outer := l.parameter
		l.parameter = from
		from = cmp.Or(l.expression(lambda), from)
		l.parameter = outer
	}
	return from
}

func isConversion(n node) bool { return n.text(keyName) == atTimeZone && len(n.list(keyChildren)) == 2 }

var utcNames = setOf("utc uct gmt gmt0 gmt+0 gmt-0 utc+0 utc-0 greenwich universal zulu")

func isUTC(zone string) bool { return utcNames[strings.TrimPrefix(strings.ToLower(zone), "etc/")] }

// firstString returns the first argument of a call in a plan if it is a constant string, or else "".
func firstString(call node) string { return call.item(keyChildren, 0).child(keyValue).text(keyValue) }

// hasZoneUTC reports whether an expression is AT TIME ZONE 'UTC'.
func hasZoneUTC(n node) bool { return isConversion(n) && isUTC(firstString(n)) }

// conversion returns the origin of AT TIME ZONE, which turns a TIMESTAMP into an instant and an instant into a local
// time.
func (l *lineage) conversion(call node) origin {
	input := call.item(keyChildren, 1)
	if l.zoneless != nil { // time is an instant, so the conversion means what it says
		l.operands(call)
		return fromLocal
	}
	if typeOf(call) == typeInstant {
		from := l.expression(input)
		l.mark(call, from == fromUTC && !hasZoneUTC(call))
		return fromUTC
	}
	l.mark(call, false)
	if isConversion(input) { // two in a row name both zones, and mean what they say
		l.mark(input, false)
		l.operands(input)
	} else {
		l.expression(input)
	}
	if hasZoneUTC(call) && !hasZoneUTC(input) { // local_time(time, 'UTC') is as local as with any other zone
		return fromUTC
	}
	return fromLocal
}
