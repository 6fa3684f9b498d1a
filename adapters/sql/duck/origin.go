package duck

import (
	"cmp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// origin is the set of things that a value of a plan is computed from.
type origin uint16

const (
	fromUTC      origin = 1 << iota // the time of a sample, or another instant
	fromLocal                       // a local time
	fromZoneless                    // a cast to PostgreSQL's timestamp, which yields to an instant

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

var nestedTypes = tree.SetOf("LIST ARRAY STRUCT TUPLE MAP UNION")

// expression returns the origin of an expression of the plan, and marks the calls in it.
func (l *lineage) expression(n *tree.Bound) (from origin) {
	switch class := n.Class; {
	case class == tree.BoundColumn:
		from = l.column(n)
	case class == tree.BoundRef:
		from = l.parameter
	case class == tree.BoundAggregate, class == tree.BoundWindow:
		from = l.aggregate(n)
	case isConversion(n):
		from = l.conversion(n)
	default:
		from = l.operands(n)
	}
	if l.zoneless[n.Offset] {
		from = from&fromLocal | fromZoneless
	}
	kind := n.Type.ID()
	if from&fromUTC != 0 || (!slices.Contains(tree.PlainTimestamps, kind) && kind != "LIST" && kind != "") {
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
	case kind == tree.TypeInstant && l.zoneless != nil:
		return fromUTC
	case kind == tree.TypeInstant:
		return cmp.Or(from, fromUTC)
	case kind == "DATE", kind == "VARCHAR", n.Name == "make_timestamp" && len(n.Args) > 1:
		return from &^ fromUTC // calendar fields, which AT TIME ZONE places in a zone
	}
	return from
}

// column returns the origin of a column reference. The reference to an aggregate has the position of its call.
func (l *lineage) column(reference *tree.Bound) origin {
	from := l.flow.Column(reference)
	if from&(sumOfDoubles|sumOfExactType) != 0 {
		l.mark(reference, from&sumOfDoubles != 0)
	}
	return from & (fromUTC | fromLocal | fromZoneless | containsLocal)
}

// aggregate returns the origin of an aggregate or window function, whose values come from its first argument.
func (l *lineage) aggregate(call *tree.Bound) origin {
	from := firstArgument(call, l.expression)
	switch {
	case compensatedName(call.Name) == "":
		return from
	case call.Arg(0).Type.ID() == "DOUBLE",
		call.Arg(0).Value.Type().ID() == "DOUBLE":
		l.summed[call.Arg(0).Offset] = true
		return from | sumOfDoubles
	}
	return from | sumOfExactType
}

// firstArgument passes all parts of a call to originOf, and returns the origin of its first argument.
func firstArgument(call *tree.Bound, originOf func(*tree.Bound) origin) (first origin) {
	for _, part := range call.Parts {
		if from := originOf(part); part == call.Arg(0) {
			first = from
		}
	}
	return first
}

// operands returns the origin of any other expression. Times take precedence over other operands: a UTC time minus a
// number of local hours is a UTC time.
func (l *lineage) operands(n *tree.Bound) origin {
	var times, others origin
	for _, operand := range n.Parts {
		switch {
		case operand.Role == tree.RoleData:
		case isTimeOperand(operand):
			times |= l.expression(operand)
		default:
			others |= l.expression(operand)
		}
	}
	from := cmp.Or(times, others) | others&containsLocal
	if n.Lambda != tree.Absent {
		outer := l.parameter
		l.parameter = from
		from = cmp.Or(l.expression(n.Lambda), from)
		l.parameter = outer
	}
	return from
}

// isTimeOperand reports whether an operand, or the result of a WHEN, is a timestamp or a date.
func isTimeOperand(operand *tree.Bound) bool {
	kind := cmp.Or(operand.Type.ID(), operand.Then.Type.ID())
	return strings.HasPrefix(kind, "TIMESTAMP") || kind == "DATE"
}

func isConversion(n *tree.Bound) bool { return n.Name == tree.AtTimeZone && len(n.Args) == 2 }

var utcNames = tree.SetOf("utc uct gmt gmt0 gmt+0 gmt-0 utc+0 utc-0 greenwich universal zulu")

func isUTC(zone string) bool { return utcNames[strings.TrimPrefix(strings.ToLower(zone), "etc/")] }

// firstString returns the first argument of a call in a plan if it is a constant string, or else "".
func firstString(call *tree.Bound) string { return call.Arg(0).Value.Text() }

// hasZoneUTC reports whether an expression is AT TIME ZONE 'UTC'.
func hasZoneUTC(n *tree.Bound) bool { return isConversion(n) && isUTC(firstString(n)) }

// conversion returns the origin of AT TIME ZONE, which turns a TIMESTAMP into an instant and an instant into a local
// time.
func (l *lineage) conversion(call *tree.Bound) origin {
	input := call.Arg(1)
	if l.zoneless != nil { // time is an instant, so the conversion means what it says
		l.operands(call)
		return fromLocal
	}
	if call.Type.ID() == tree.TypeInstant {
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
