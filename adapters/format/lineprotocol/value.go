package lineprotocol

import (
	"math"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/decimal"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// number reads the number or boolean that starts at i and returns the index after it.
func number(text []byte, i int) (value float64, end int, problem error) {
	value, end, outcome := decimal.Scan(text, i)
	if outcome == decimal.Finite && (end == len(text) || isValueEnd(text[end])) {
		return value, end, nil
	}
	if outcome == decimal.Finite && isWhole(text, i, end) {
		return value + 0, end + 1, nil // integers have no negative zero
	}
	return irregular(text, i)
}

// isWhole reports whether text[from:end], a number, is followed by i or u and certainly fits that type.
func isWhole(text []byte, from, end int) bool {
	behind := end + 1
	if text[end] != 'i' && text[end] != 'u' || behind < len(text) && !isValueEnd(text[behind]) {
		return false
	}
	if text[from] == '-' {
		if from++; text[end] == 'u' {
			return false
		}
	}
	_, digitsEnd := decimal.Whole(text, from)
	return digitsEnd == end && digitsEnd-from < decimal.WholeDigitsMax
}

// irregular is number for unusual spellings.
func irregular(text []byte, i int) (value float64, end int, problem error) {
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
			return 0, i, fault.Field("value "+shown(word), "is not a number", valueForm)
		}
		value, err = strconv.ParseFloat(string(word), 64)
	}
	if err != nil || math.IsInf(value, 0) {
		return 0, i, fault.Field("value "+shown(word), "is out of range", valueForm)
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
	magnitude, end := decimal.Whole(text, from)
	if end == from || end < len(text) && (!isValueEnd(text[end]) || text[end] == ',') {
		return i, fault.Field("timestamp", "is not a whole number", "the time since 1970 in units of precision= ("+precision.String()+")")
	}
	units := int64(min(magnitude, math.MaxInt64))
	if negative {
		units = -units
	}
	micros, fits := precision.micros(units)
	if options.Assumed && micros < plainMin {
		if unit, plain := plainUnit(units); plain {
			micros, fits = unit.micros(units)
		}
	}
	at, err := metric.NewTimestamp(micros)
	if err != nil || !fits || magnitude > math.MaxInt64 || end-from > decimal.WholeDigitsMax {
		if unit, plain := plainUnit(units); plain {
			return i, fault.Field("timestamp", "is "+string(text[i:end])+", which is plainly in "+unit.String()+" and not in "+precision.String(),
				"the parameter precision="+unit.String())
		}
		return i, fault.Field("timestamp", "is outside the years 1 to 9999", "a time in them, in units of precision= ("+precision.String()+")")
	}
	p.at, p.timed = at, true
	return end, nil
}

// shown returns the client's text in quotes, for messages.
func shown(text []byte) string { return `"` + fault.Excerpt(text) + `"` }
