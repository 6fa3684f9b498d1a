package pushdown

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// estimate is what holds for every value of an expression in a plan, unless that is NULL.
type estimate struct {
	input                  // the column of a sample that it is, or for a time is computed from; zero if there is none
	sealed bool            // a condition on it does not tell which samples are needed, as above a LIMIT
	unit   float64         // microseconds in its unit if it is a time; otherwise 0
	offset metric.Interval // of a time: its difference from that of the sample, or without a sample from 1970

	constant *tree.Value // its value and type, if it is one
	inputs   []input     // the columns that it depends on, except through sealed values
}

// input is a column of a metric in a plan.
type input struct {
	of *reference
	tree.Column
}

func (e estimate) isSampleTime() bool {
	return e.of != nil && !e.sealed && e.unit > 0 && e.offset == metric.Interval{}
}

// shifted returns the estimate of a time plus lo to hi microseconds.
func (e estimate) shifted(lo, hi float64) estimate {
	const shiftMax = 1 << 53 // beyond which a float64 lacks digits
	if e.unit == 0 || !(max(math.Abs(lo), math.Abs(hi)) < shiftMax) || max(-e.offset.From, e.offset.To) > offsetMax {
		return estimate{}
	}
	e.offset = metric.Interval{From: e.offset.From + int64(math.Floor(lo)), To: e.offset.To + int64(math.Ceil(hi))}
	e.constant = nil
	return e
}

func (e estimate) widened(slack float64) estimate { return e.shifted(-slack, slack) }

// in returns the estimate of a time that is converted to another unit.
func (e estimate) in(unit float64) estimate {
	if e.unit == 0 || unit == 0 {
		return estimate{}
	}
	e.unit, e.constant = unit, nil
	return e
}

func (e estimate) constantType() string { return e.constant.Type().ID() }

// number returns the value of a constant that is a number, or a time in the unit of its type.
func (e estimate) number() (value float64, known bool) {
	value, err := strconv.ParseFloat(e.constant.String(), 64)
	return value, err == nil && (numberTypes[e.constantType()] || timeUnits[e.constantType()] > 0)
}

// asTime returns the estimate of a constant as a time in a unit. Other estimates stay as they are.
func (e estimate) asTime(unit float64) estimate {
	value, known := e.number()
	if !known || !(math.Abs(value*unit) < offsetMax) {
		return e
	}
	e.unit, e.offset = unit, metric.Interval{
		From: int64(value*unit) - tree.Millisecond,
		To:   int64(value*unit) + tree.Millisecond,
	}
	if timeUnits[e.constantType()] >= 1 { // it needs no rounding
		at := int64(e.constant.Int()) * int64(unit)
		e.offset = metric.Instant(at)
	}
	return e
}

// length returns the least and the most microseconds of a constant interval.
func (e estimate) length() (lo, hi float64) {
	wholeMonths, days, micros, isInterval := e.constant.Interval()
	if !isInterval {
		return math.Inf(-1), math.Inf(1)
	}
	months, rest := float64(wholeMonths), float64(days)*tree.Day+float64(micros)
	return min(28*months, 31*months)*tree.Day + rest, max(28*months, 31*months)*tree.Day + rest
}

const (
	offsetMax     = 1 << 59        // beyond all samples, and far from an overflow
	zoneOffsetMax = 16 * tree.Hour // exceeds the offset of any time zone
)

var (
	// timeUnits are the microseconds in a unit of a type.
	timeUnits = map[string]float64{"TIMESTAMP": 1, tree.TypeInstant: 1, "TIMESTAMP_NS": 0.001, "DATE": tree.Day}
	// EpochUnits are the microseconds in a unit of the result or the argument of a function.
	EpochUnits = map[string]float64{
		"epoch":            tree.Second,
		"to_timestamp":     tree.Second,
		"epoch_ms":         tree.Millisecond,
		"epoch_us":         1,
		"make_timestamp":   1,
		"make_timestamptz": 1,
	}
	numberTypes = tree.SetOf("DOUBLE BIGINT INTEGER")
	// truncations are the greatest lengths of the units of date_trunc.
	truncations = map[string]float64{
		"microsecond": 1,
		"millisecond": tree.Millisecond,
		"second":      tree.Second,
		"minute":      tree.Minute,
		"hour":        tree.Hour,
		"day":         tree.Day,
		"week":        7 * tree.Day,
		"month":       31 * tree.Day,
		"quarter":     92 * tree.Day,
		"year":        366 * tree.Day,
	}
)

// estimate examines an expression over the columns of a row.
func (p *planner) estimate(in row, n *tree.Bound) estimate {
	switch {
	case n.Class == tree.BoundRef:
		return in.at(n.Index)
	case n.Class == tree.BoundConstant:
		e := estimate{constant: n.Value}
		return e.asTime(timeUnits[e.constantType()])
	case len(n.Checks) == 1 && n.Checks[0].Then.Name == "error": // by which a subquery checks that it has one row
		return p.estimate(in, n.Else)
	case n.Class == tree.BoundCast:
		return p.cast(p.estimate(in, n.Operand), n.Operand.Type.ID(), n.Type.ID())
	case n.Op == tree.OpCall:
		var arguments row
		for _, argument := range n.Args {
			arguments = append(arguments, p.estimate(in, argument))
		}
		e := p.call(n.Name, arguments, n.Type.ID())
		if slices.ContainsFunc(arguments, func(a estimate) bool { return a.constant != nil && a.sealed }) {
			return e.widened(1) // the constant of a subquery may be NULL, so this is not the time of every sample
		}
		return e
	}
	return estimate{}
}

func (p *planner) cast(e estimate, from, to string) estimate {
	if numberTypes[to] {
		return e.rounded()
	}
	if from == tree.TypeInstant || to == tree.TypeInstant {
		e = e.widened(p.zoneOffset)
	}
	return e.shifted(min(0, 1-timeUnits[to]), 0).in(timeUnits[to])
}

func (e estimate) rounded() estimate { return e.widened(e.unit + tree.Millisecond) }

// call covers the functions that convert, shift or truncate a time. kind is the type of the result.
func (p *planner) call(name string, arguments row, kind string) estimate {
	first, second := arguments.at(0), arguments.at(1)
	lo, hi := second.length()
	var e estimate
	switch text := strings.ToLower(first.constant.Text()); {
	case numberTypes[kind]:
		return arithmetic(name, arguments)
	case len(arguments) == 1 && first.unit == EpochUnits[name]:
		return first.in(timeUnits[kind])
	case name == "timezone" && text == "utc":
		return second.in(timeUnits[kind])
	case name == "timezone":
		return second.widened(zoneOffsetMax).in(timeUnits[kind])
	case name == "+":
		e = first.shifted(lo, hi)
	case name == "-":
		e = first.shifted(-hi, -lo)
	case (name == "date_trunc" || name == "datetrunc") && truncations[strings.TrimSuffix(text, "s")] > 0:
		e = second.shifted(-truncations[strings.TrimSuffix(text, "s")], 0)
	case name == "time_bucket" && (len(arguments) == 2 || arguments.at(2).unit > 0):
		_, width := first.length()
		e = second.shifted(-math.Abs(width), 0)
	}
	if kind == tree.TypeInstant { // computed in local time
		e = e.widened(p.zoneOffset)
	}
	return p.cast(e, kind, kind)
}

// arithmetic covers Unix times and their buckets, as in floor(extract(epoch FROM time) / 60) * 60.
func arithmetic(name string, arguments row) estimate {
	e := arguments.at(0)
	switch factor, known := arguments.at(1).number(); {
	case name == "epoch_us":
		return e.in(1)
	case name == "*" && known && factor > 0:
		return e.in(e.unit / factor).rounded()
	case (name == "/" || name == "//") && known && factor > 0:
		return e.in(e.unit * factor).rounded()
	case (name == "floor" || name == "round") && len(arguments) == 1:
		return e.rounded()
	}
	return e.in(EpochUnits[name]).rounded()
}
