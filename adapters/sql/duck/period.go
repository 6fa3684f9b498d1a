package duck

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// period is a range of microseconds that includes both ends.
type period struct{ from, to int64 }

var (
	always = period{from: int64(metric.TimestampMin), to: int64(metric.TimestampMax)}
	never  = period{from: always.to, to: always.from}
)

func (p period) and(q period) period { return period{from: max(p.from, q.from), to: min(p.to, q.to)} }

func (p period) or(q period) period { return period{from: min(p.from, q.from), to: max(p.to, q.to)} }

// filter evaluates conditions of a plan for one of the tables whose times are in a row.
type filter struct {
	row
	scan *period
}

func (t filter) allOf(conditions []any) period {
	p := always
	for _, condition := range nodes(conditions) {
		p = p.and(t.satisfying(condition))
	}
	return p
}

// satisfying returns a period outside which a condition is never true.
func (t filter) satisfying(condition node) period {
	p, operands := never, nodes(condition.list("children"))
	switch kind := condition.text("type"); kind {
	case "CONJUNCTION_AND":
		return t.allOf(condition.list("children"))
	case "CONJUNCTION_OR":
		for _, alternative := range operands {
			p = p.or(t.satisfying(alternative))
		}
	case "COMPARE_IN":
		for _, value := range operands[1:] {
			p = p.or(t.comparing(operands[0], "COMPARE_EQUAL", value))
		}
	case "COMPARE_BETWEEN":
		return t.comparing(condition.child("input"), "COMPARE_GREATERTHANOREQUALTO", condition.child("lower")).
			and(t.comparing(condition.child("input"), "COMPARE_LESSTHANOREQUALTO", condition.child("upper")))
	default:
		left, right := condition.child("left"), condition.child("right")
		return t.comparing(left, kind, right).and(t.comparing(right, mirrored[kind], left))
	}
	return p
}

func (t filter) comparing(expression node, comparison string, constant node) period {
	p := always
	value, isNumber := constantOf(constant)
	e := t.estimate(expression)
	// Before 1970 and after 2255, rounding differs or a float64 lacks digits.
	at := value * e.unit
	if !isNumber || e.scan != t.scan || mirrored[comparison] == "" || at <= 0 || !(at+e.slack < 1<<53) {
		return p
	}
	if !strings.HasPrefix(comparison, "COMPARE_LESSTHAN") {
		p.from = int64(at - e.slack)
	}
	if !strings.HasPrefix(comparison, "COMPARE_GREATERTHAN") && !e.truncated {
		p.to = int64(at + e.slack)
	}
	return p
}

// constantOf returns a number, or a date or timestamp in the unit of its type.
func constantOf(n node) (value float64, known bool) {
	kind := n.child("value").child("type").text("id")
	value, err := strconv.ParseFloat(fmt.Sprint(n.child("value")["value"]), 64)
	return value, err == nil && n.text("type") == "VALUE_CONSTANT" && (timeUnits[kind] > 0 || numberTypes[kind])
}

// zoneOffsetMax exceeds the offset of any time zone.
const zoneOffsetMax = 16 * hour

var (
	// timeUnits are the microseconds in a unit of a type, and epochUnits of a function's result.
	timeUnits   = map[string]float64{"TIMESTAMP": 1, typeInstant: 1, "DATE": day}
	epochUnits  = map[string]float64{"epoch": second, "epoch_ms": millisecond, "epoch_us": 1}
	numberTypes = setOf("DOUBLE BIGINT INTEGER")
)

// estimate relates an expression to the time of its sample.
type estimate struct {
	scan      *period // of the table that has the sample; nil if the expression is not a time
	unit      float64 // microseconds in a unit of the expression
	slack     float64 // by how many microseconds it can differ from the time
	truncated bool    // it can also be any amount earlier
}

func (e estimate) isExact() bool { return e.scan != nil && e.slack == 0 && !e.truncated }

// row has the output columns of an operator.
type row []estimate

// estimate recognizes the expressions that convert or truncate a time.
func (t row) estimate(n node) (e estimate) {
	name, arguments := n.text("name"), nodes(n.list("children"))
	kind := n.child("return_type").text("id")
	switch {
	case n.text("type") == "BOUND_REF" && n.number("index") < len(t):
		return t[n.number("index")]
	case n.text("type") == "OPERATOR_CAST" && timeUnits[kind] > 0:
		e = t.estimate(n.child("child"))
		e.unit, e.truncated = timeUnits[kind], e.truncated || kind == "DATE"
	case len(arguments) == 2 && (name == "date_trunc" || name == "datetrunc" || name == "time_bucket"):
		e = t.estimate(arguments[1])
		e.unit, e.truncated = timeUnits[kind], true
	case len(arguments) == 2 && name == "timezone":
		e = t.estimate(arguments[1])
		if arguments[0].child("value").text("value") != "UTC" {
			e.slack += zoneOffsetMax
		}
	case numberTypes[kind]:
		return t.estimateNumber(n)
	}
	return e
}

// estimateNumber covers Unix times and their buckets, as in floor(extract(epoch FROM time) / 60) * 60.
func (t row) estimateNumber(n node) (e estimate) {
	e = t.estimate(n.item("children", 0))
	factor, known := constantOf(n.item("children", 1))
	switch name := n.text("name"); {
	case n.text("type") == "OPERATOR_CAST":
		e = t.estimate(n.child("child"))
	case epochUnits[name] > 0:
		e.unit = epochUnits[name]
	case name == "*" && known && factor > 0:
		e.unit /= factor
	case name == "/" && known && factor > 0:
		e.unit *= factor
	case name != "floor" && (name != "round" || len(n.list("children")) > 1):
		return estimate{}
	}
	e.slack += e.unit + millisecond // for rounding
	return e
}
