package samplefile

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// gaps are the lower-cased placeholders for a missing value.
var gaps = map[string]bool{
	"": true, ".": true, "..": true, "...": true, "…": true, "-": true, "--": true, "---": true, "–": true, "—": true,
	"?": true, "*": true,
	"nan": true, "-nan": true, "na": true, "n/a": true, "#n/a": true, "n.a.": true, "<na>": true, "k.a.": true,
	"nd": true, "n/d": true, "null": true,
	"(null)": true, "<null>": true, "none": true, "nil": true, `\n`: true, "undefined": true, "unavailable": true,
	"unknown": true, "missing": true,
	"no data": true, "inf": true, "+inf": true, "-inf": true, "infinity": true, "+infinity": true, "-infinity": true,
	"∞": true, "#value!": true,
	"#div/0!": true, "#num!": true, "#ref!": true, "#name?": true, "nat": true,
}

// failures mean a missing value in a numeric column, and are ordinary strings elsewhere.
var failures = map[string]bool{"timeout": true, "timed out": true, "error": true}

const gapBytesMax = len("unavailable")

// isGap reports whether a cell has no value.
func isGap(text string) bool {
	if text != "" && (len(text) > gapBytesMax || isDigit(text[len(text)-1])) {
		return false
	}
	return gaps[strings.ToLower(text)]
}

// hasNoValue reports whether a cell of a value column lacks a value.
func hasNoValue(text string) bool { return isGap(text) || failures[strings.ToLower(text)] }

// units are the units by which a column is recognized as numeric. A column named by --value may have others.
const units = " % ‰ ° °c °f k c f w kw mw gw wh kwh mwh gwh va kva v mv kv a ma ah hz khz mhz ghz b kb mb gb tb " +
	"kib mib gib tib bytes bit bps kbps mbps gbps " +
	"ns us µs μs ms s sec min h hours d days mm cm m km m² m³ m2 m3 l ml g kg t pa hpa kpa bar mbar ppm ppb db " +
	"dbm lx lux rpm m/s km/h mph knots j kj mj " +
	"req/s ops/s iops rps kb/s mb/s gb/s kib/s mib/s "

// scales are units that could also be multipliers: 1.2 K is 1200 or a temperature.
const scales = " k K M G T B Mil Bil Tri Mio Mrd "

// splitUnit separates a number from the unit after it or the currency before it.
func splitUnit(text string) (number, unit string) {
	begin := strings.IndexFunc(text, func(r rune) bool { return !unicode.Is(unicode.Sc, r) && r != ' ' })
	if begin < 0 {
		return text, ""
	}
	unit = strings.TrimSpace(text[:begin])
	number = text[begin:]
	end := strings.LastIndexAny(number, "0123456789") + 1
	if unit == "" && end > 0 { // the digit in m3 belongs to the unit
		if letter := strings.IndexFunc(number, func(r rune) bool {
			return unicode.IsLetter(r) && r != 'e' && r != 'E' || r == '%' || r == '°' || unicode.Is(unicode.Sc, r)
		}); letter > 0 {
			end = min(end, letter)
		}
	}
	if end > 0 && end < len(number) && number[end] == '.' {
		end++
	}
	if rest := strings.TrimSpace(number[end:]); strings.Trim(rest, "-+()") == "" && rest != "" {
		return text, ""
	} else if unit == "" {
		unit = rest
	} else if rest != "" {
		return text, ""
	}
	return strings.TrimSpace(number[:end]), unit
}

// isDecimal reports whether a cell is spelled like -12.5, as most are. Those need no rule for units or signs.
func isDecimal(text string) bool {
	const bytesMax = 32 // far from an overflow
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	isDigits := func(part string) bool { return part != "" && leadingDigits(part) == len(part) }
	return len(text) <= bytesMax && isDigits(whole) && (!hasPoint || isDigits(fraction))
}

// parseNumber parses a number with the given decimal mark. The thousands separator may be the other mark, a space or an
// apostrophe.
func parseNumber(text string, mark byte) (value float64, ok bool) {
	if text == "" {
		return 0, false
	}
	if mark == '.' && (isDecimal(text) || strings.Trim(text, "0123456789.eE+-") == "") {
		value, err := strconv.ParseFloat(text, 64)
		return value, err == nil && !math.IsInf(value, 0)
	}
	sign := ""
	if r, size := utf8.DecodeRuneInString(text); r == '-' || r == '+' || r == '−' {
		text = strings.TrimSpace(text[size:])
		if r != '+' {
			sign = "-"
		}
	}
	if !strings.ContainsAny(text, "0123456789") {
		return 0, false
	}
	whole, fraction := text, ""
	if at := strings.LastIndexByte(text, mark); at >= 0 {
		whole, fraction = text[:at], text[at+1:]
	}
	digits, between := strings.Builder{}, rune(0)
	group, groups := 0, 0
	for _, r := range whole {
		if r >= '0' && r <= '9' {
			digits.WriteRune(r)
			group++
			continue
		}
		other := r == ',' && mark == '.' || r == '.' && mark == ','
		if !other && r != '\'' && r != '’' && !unicode.IsSpace(r) || between != 0 && r != between || group == 0 ||
			group > 3 || groups > 0 && group == 1 {
			return 0, false
		}
		between, group, groups = r, 0, groups+1
	}
	if groups > 0 && (group != 3 || digits.String()[0] == '0') {
		return 0, false
	}
	value, err := strconv.ParseFloat(sign+digits.String()+"."+fraction, 64)
	return value, err == nil && strings.Trim(fraction, "0123456789eE+-") == "" && !math.IsInf(value, 0)
}

// numberParser parses a numeric column in one consistent format. It must observe every cell of the column first.
type numberParser struct {
	name          string // of the column
	mark          byte   // the decimal mark, or 0 while unknown
	markText      string // a cell that shows it
	markLine      int
	ambiguous     string // a cell whose value depends on the decimal mark
	ambiguousLine int
	unit          string
	unitText      string // the cell that shows it
	unitLine      int
}

// observe inspects a cell that has a value, in the first pass.
func (n *numberParser) observe(text string, line int) error {
	if strings.Trim(text, "-0123456789") == "" {
		if n.unitText == "" && strings.Trim(text, "-0") != "" {
			n.unitText, n.unitLine = text, line
		}
		return nil
	}
	number, unit := splitAmount(text)
	point, isPoint := parseNumber(number, '.')
	comma, isComma := parseNumber(number, ',')
	switch {
	case !isPoint && !isComma:
		return nil // read reports it
	case isPoint && point == 0 || isComma && comma == 0: // zero is the same in any unit
	case unit != "" && strings.Contains(scales, " "+unit+" "):
		return n.reject(text, line, "a plain number, because "+quote(unit)+" may be a factor or a unit")
	case n.unitText == "":
		n.unit, n.unitText, n.unitLine = unit, text, line
	case unit != n.unit:
		return n.reject(text, line, "the unit of "+quote(n.unitText)+" on line "+strconv.Itoa(n.unitLine)+
			"; save the numbers in one unit, or without any")
	}
	switch {
	case isPoint && isComma:
		if n.ambiguous == "" && point != comma {
			n.ambiguous, n.ambiguousLine = text, line
		}
	case isPoint || isComma:
		mark := byte('.')
		if isComma {
			mark = ','
		}
		if n.mark != 0 && n.mark != mark {
			return n.reject(text, line, "the decimal mark of "+quote(n.markText)+" on line "+strconv.Itoa(n.markLine))
		}
		if n.mark == 0 {
			n.mark, n.markText, n.markLine = mark, text, line
		}
	}
	return nil
}

func (n *numberParser) reject(text string, line int, expected string) error {
	return cellError(n.name, text, line, expected)
}

// read returns the number of a cell that has a value.
func (n *numberParser) read(text string, line int) (float64, error) {
	if value, ok := parseNumber(text, n.mark); ok && n.unit == "" {
		return value, nil
	}
	number, unit := splitAmount(text)
	if value, ok := parseNumber(number, n.mark); ok && (unit == n.unit || value == 0) {
		return value, nil
	}
	if unit != n.unit && n.unit != "" {
		return 0, n.reject(text, line, "a number in "+n.unit+", as on line "+strconv.Itoa(n.unitLine))
	}
	return 0, n.reject(text, line, "a number with a decimal "+marks[n.mark])
}

// checkUnits rejects different units within one metric.
func checkUnits(columns []valueColumn) error {
	firsts := map[string]*numberParser{}
	for _, v := range columns {
		if v.unitText == "" {
			continue
		}
		first, known := firsts[v.metric]
		if !known {
			firsts[v.metric] = v.numberParser
		} else if first.unit != v.unit {
			return v.reject(v.unitText, v.unitLine, "the unit of "+quote(first.unitText)+" in the column "+
				quote(first.name)+", because both are samples of one metric")
		}
	}
	return nil
}

// decideNumbers chooses the decimal mark of each column. given is the mark that the user specified, or 0.
func decideNumbers(columns []*numberParser, separator, given byte) error {
	others := map[byte]bool{}
	for _, n := range columns {
		others[n.mark] = true
	}
	for _, n := range columns {
		switch {
		case given != 0 && n.mark != 0 && n.mark != given:
			return n.reject(n.markText, n.markLine, "a number with a decimal "+marks[given]+", as the option says")
		case given != 0:
			n.mark = given
		case n.mark != 0:
		case others['.'] != others[',']:
			n.mark = '.'
			if others[','] {
				n.mark = ','
			}
		case n.ambiguous == "" || strings.Contains(n.ambiguous, ".") && separator == ',':
			n.mark = '.'
		default:
			number, _ := splitAmount(n.ambiguous)
			point, _ := parseNumber(number, '.')
			comma, _ := parseNumber(number, ',')
			return stop(n.reject(n.ambiguous, n.ambiguousLine,
				fmt.Sprintf("%v (--decimal-point) or %v (--decimal-comma), whichever is meant", point, comma)),
				guess.NewChoice(fmt.Sprint("for ", point), "decimal-point", "true"),
				guess.NewChoice(fmt.Sprint("for ", comma), "decimal-comma", "true"))
		}
	}
	return nil
}

var marks = map[byte]string{'.': "point", ',': "comma"}
