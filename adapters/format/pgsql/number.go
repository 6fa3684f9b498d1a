package pgsql

import (
	"regexp"
	"strconv"
	"strings"
)

// Fraction is a decimal number that is not whole, without its sign. Equal numbers have equal fractions.
type Fraction struct {
	Digits   string // from the first to the last that is not zero
	Decimals int    // the place of the last one after the point
}

var decimalNumber = regexp.MustCompile(`^\s*[+-]?([\d_]*)\.?([\d_]*)(?:[eE]([+-]?\d+))?\s*$`)

// ParseFraction reads a number such as -0.0754 or 754e-4. It reports false for a whole number, and for any other text.
func ParseFraction(text string) (_ Fraction, is bool) {
	parts := decimalNumber.FindStringSubmatch(text)
	if parts == nil {
		return Fraction{}, false
	}
	whole, decimals := strings.ReplaceAll(parts[1], "_", ""), strings.ReplaceAll(parts[2], "_", "")
	exponent, _ := strconv.ParseInt(parts[3], 10, 24) // 0 if it is absent, and clamped if it is huge
	digits := strings.TrimRight(whole+decimals, "0")
	f := Fraction{Digits: strings.TrimLeft(digits, "0"), Decimals: len(digits) - len(whole) - int(exponent)}
	if f.Digits == "" || f.Decimals <= 0 {
		return Fraction{}, false
	}
	return f, true
}

// Fractions returns the value of a parameter if it is a fraction, or those of its elements if it is an array.
func Fractions(value string) (texts []string) {
	if !mayHaveFraction(value) {
		return nil
	}
	if _, is := ParseFraction(value); is {
		return []string{value}
	}
	elements, _ := ParseArray(value)
	for _, element := range elements {
		if _, is := ParseFraction(element.Text); is {
			texts = append(texts, element.Text)
		}
	}
	return texts
}

// mayHaveFraction saves parsing most values, above all long arrays of names or IDs.
func mayHaveFraction(value string) bool {
	for field := range strings.FieldsFuncSeq(value, func(r rune) bool { return strings.ContainsRune(`{},"`, r) }) {
		if strings.ContainsAny(field, ".-") && strings.Trim(field, "0123456789.eE+-_ \t\n\f\r") == "" {
			return true
		}
	}
	return false
}
