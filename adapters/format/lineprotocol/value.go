package lineprotocol

import (
	"math"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/decimal"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// parseNumber parses the number or boolean that starts at i and returns the index after it.
func parseNumber(text []byte, i int) (value float64, end int, problem error) {
	value, end, outcome := decimal.Scan(text, i)
	if outcome == decimal.Finite && (end == len(text) || isValueEnd(text[end])) {
		return value, end, nil
	}
	if outcome == decimal.Finite && isInteger(text, i, end) {
		return value + 0, end + 1, nil // integers have no negative zero
	}
	return parseNumberSlow(text, i)
}

// isString reports whether the value that starts at i is a string, and not a quoted number. isFirst says whether its
// field is the first of its line.
func isString(key, text []byte, i int, isFirst bool) bool {
	return i < len(text) && text[i] == '"' && !isQuotedNumber(key, text, i, isFirst)
}

// isQuotedNumber reports whether the string that starts at i is a number, as flows pass on the payloads of MQTT. That
// holds only for the field value and for a line's only field: beside others, such strings are mostly versions and
// serial numbers.
func isQuotedNumber(key, text []byte, i int, isFirst bool) bool {
	_, end, ok := scanQuoted(text, i)
	if !ok {
		return false
	}
	isLast := end == len(text) || text[end] != ','
	return string(key) == valueField || (isFirst && isLast)
}

// scanQuoted parses a whole value such as "21.5", whose quote is at i, and returns the index after it.
func scanQuoted(text []byte, i int) (value float64, end int, ok bool) {
	value, end, outcome := decimal.Scan(text, i+1)
	if outcome != decimal.Finite || end == len(text) || text[end] != '"' {
		return 0, i, false
	}
	end++
	return value, end, end == len(text) || isValueEnd(text[end])
}

// isInteger reports whether the number text[from:end] is followed by i or u and certainly fits that type.
func isInteger(text []byte, from, end int) bool {
	after := end + 1
	if text[end] != 'i' && text[end] != 'u' || after < len(text) && !isValueEnd(text[after]) {
		return false
	}
	if text[from] == '-' {
		from++
		if text[end] == 'u' {
			return false
		}
	}
	_, digitsEnd := decimal.ScanUint(text, from)
	return digitsEnd == end && digitsEnd-from < decimal.UintDigitsMax
}

// parseNumberSlow is the slow path of parseNumber, for unusual formats.
func parseNumberSlow(text []byte, i int) (value float64, end int, problem error) {
	if i < len(text) && text[i] == '"' { // The caller has ruled out a string.
		value, end, _ = scanQuoted(text, i)
		return value, end, nil
	}
	for end = i; end < len(text) && !isValueEnd(text[end]); {
		end++
	}
	word := text[i:end]
	if len(word) == 0 {
		return 0, i, fault.Field("field", "has no value", valueForm)
	}
	switch string(word) {
	case "t", "T", "true", "True", "TRUE":
		return 1, end, nil
	case "f", "F", "false", "False", "FALSE":
		return 0, end, nil
	}
	digits := string(word[:len(word)-1])
	var err error
	switch word[len(word)-1] {
	case 'i':
		var whole int64
		whole, err = strconv.ParseInt(digits, 10, 64)
		value = float64(whole)
	case 'u':
		var whole uint64
		whole, err = strconv.ParseUint(digits, 10, 64)
		value = float64(whole)
	default:
		if !isDecimal(word) {
			return 0, i, fault.Field("value "+quote(word), "is not a number", valueForm)
		}
		value, err = strconv.ParseFloat(string(word), 64)
	}
	if err != nil || math.IsInf(value, 0) {
		return 0, i, fault.Field("value "+quote(word), "is out of range", valueForm)
	}
	return value, end, nil
}

const valueForm = `a finite number such as 12.5, 3i or 3u, a boolean, or a string in "quotes"`

// isDecimal reports whether word has only characters of decimal numbers. It excludes NaN, Inf, hexadecimal numbers and
// underscores, which strconv accepts.
func isDecimal(word []byte) bool {
	for _, c := range word {
		if c-'0' > 9 && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return false
		}
	}
	return true
}

// isValueEnd reports whether c ends a value that is not a string.
func isValueEnd(c byte) bool { return c == ',' || c == ' ' || c == '\n' || c == '\r' || c == '\t' }

// timestamp reads the time that starts at i and returns the index after it.
func (p *point) timestamp(text []byte, i int, options Options) (end int, problem error) {
	precision := options.Precision
	end = i
	negative := text[end] == '-'
	if negative {
		end++
	}
	from := end
	magnitude, end := decimal.ScanUint(text, from)
	if end == from || end < len(text) && (!isValueEnd(text[end]) || text[end] == ',') {
		return i, fault.Field("timestamp", "is not a whole number",
			"the time since 1970 in units of precision= ("+precision.String()+")")
	}
	units := int64(min(magnitude, math.MaxInt64))
	if negative {
		units = -units
	}
	micros, fits := precision.micros(units)
	if options.Assumed && micros < plausibleMin {
		if unit, plain := inferUnit(units); plain {
			precision = unit
			micros, fits = unit.micros(units)
		}
	}
	at, err := metric.NewTimestamp(micros)
	if err != nil || !fits || magnitude > math.MaxInt64 || end-from > decimal.UintDigitsMax {
		if unit, plain := inferUnit(units); plain {
			return i, fault.Field("timestamp",
				"is "+string(text[i:end])+", which is clearly in "+unit.String()+" and not in "+precision.String(),
				"the parameter precision="+unit.String())
		}
		return i, fault.Field("timestamp", "is outside the years 1 to 9999",
			"a time in them, in units of precision= ("+precision.String()+")")
	}
	p.at, p.timed = at, true
	p.nanos = 0
	if precision == Nanoseconds {
		p.nanos = uint16(units - 1000*micros)
	}
	return end, nil
}

// quote returns an excerpt of client input in quotes, for error messages.
func quote(text []byte) string { return `"` + fault.Excerpt(text) + `"` }
