package samplefile

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/currency"
)

const (
	minusSigns = "-−–—‐‑‒－"
	minusSign  = `[` + minusSigns + `]`
)

// negations match the spellings of a negative amount. Their groups, joined, are the amount without its sign. \p{Sc} is
// a currency sign, and \pZ any space.
var negations = []*regexp.Regexp{
	// -$25 and $-25. The apostrophe in '-25 keeps spreadsheets from reading a formula.
	regexp.MustCompile(`^'?(\p{Sc}?)\pZ*` + minusSign + `\pZ*(.+)$`),
	// ($25), $(25) and (25) €, as in accounting.
	regexp.MustCompile(`^(\p{Sc}?)\pZ*\(\pZ*(.+?)\pZ*\)(\pZ*(?:\p{Sc}|[A-Z]{3}))?$`),
	// 25- and 25 €-, but not 25,- whose dash stands for no cents.
	regexp.MustCompile(`^(.*\d(?:\pZ*[\pL\p{Sc}%]+)?)\pZ*` + minusSign + `$`),
	// 25- € and 25- kWh.
	regexp.MustCompile(`^(.*\d)` + minusSign + `(\pZ*[\p{Sc}%]|\pZ+\pL+)$`),
}

// splitAmount is splitUnit for a cell whose sign may be anywhere. It moves the sign to the front of the number.
func splitAmount(text string) (number, unit string) {
	if isDecimal(text) {
		return text, ""
	}
	if unsigned, isPositive := strings.CutPrefix(text, "+"); isPositive {
		if number, unit = splitUnit(unsigned); isUnsigned(number) {
			return number, unit
		}
	}
	if !strings.ContainsAny(text, minusSigns+"(") {
		return splitUnit(text)
	}
	for _, negation := range negations {
		if groups := negation.FindStringSubmatch(text); groups != nil {
			if number, unit = splitUnit(strings.Join(groups[1:], "")); isUnsigned(number) {
				return "-" + number, unit
			}
		}
	}
	return splitUnit(text)
}

func isUnsigned(number string) bool {
	return number != "" && (isDigit(number[0]) || number[0] == '.' || number[0] == ',') && isParsable(number)
}

// isAmount reports whether a cell is a number with its sign anywhere. A bare (1) or 2- does not count: it may be a
// footnote or a grade.
func isAmount(text string) bool {
	number, unit := splitAmount(text)
	isBare := unit == "" && !lastGroup.MatchString(number)
	return !isBare && isParsable(number) && isKnownUnit(unit)
}

// isNegative reports whether a cell is a number with any spelling of a minus sign.
func isNegative(text string) bool {
	number, unit := splitAmount(text)
	return strings.HasPrefix(number, "-") && isParsable(number) && unit == ""
}

var (
	// oneNumber matches a cell with a single run of digits and separators, and the text before and after it.
	oneNumber = regexp.MustCompile(`^(\D*)(\d(?:[\d.,'’\pZ]*\d)?)(\D*)$`)
	lastGroup = regexp.MustCompile(`[.,]\d{2,3}$`) // cents or thousands
	cents     = regexp.MustCompile(`[.,]\d\d$`)
	// currencyOrWord matches a currency sign with its country, as in R$ and US$, or else a word.
	currencyOrWord = regexp.MustCompile(`[A-Z]{0,3}\p{Sc}|\pL+`)
	// onlySigns matches what is left around an amount without those, as in -25.00, (25.00 and <25.00>, but not in <0.05.
	onlySigns = regexp.MustCompile(`^(?:[` + minusSigns + `+()\pZ]|<>)*$`)
)

// looksLikeMoney reports whether a cell that cannot be parsed is an amount, such as $25 CR or USD -25.00, rather than a
// string, such as $5 off or FW 1.02. Skipping an amount would change a total.
func looksLikeMoney(text string) bool {
	parts := oneNumber.FindStringSubmatch(text)
	if parts == nil || !isParsable(parts[2]) {
		return false
	}
	hasCurrencySign := strings.ContainsFunc(text, isCurrencySign)
	rest := currencyOrWord.ReplaceAllStringFunc(parts[1]+parts[3], func(word string) string {
		if isMoneyWord(word) {
			return ""
		}
		return word
	})
	return (hasCurrencySign || cents.MatchString(parts[2])) && onlySigns.MatchString(rest)
}

func isCurrencySign(r rune) bool { return unicode.Is(unicode.Sc, r) }

// isMoneyWord reports whether a word is a currency, or marks a credit or debit.
func isMoneyWord(word string) bool {
	_, err := currency.ParseISO(word)
	isCode := err == nil && word == strings.ToUpper(word)
	return isCode || strings.EqualFold(word, "CR") || strings.EqualFold(word, "DR") ||
		strings.ContainsFunc(word, isCurrencySign)
}

// isParsable reports whether text is a number with either decimal mark.
func isParsable(number string) bool {
	_, point := parseNumber(number, '.')
	_, comma := parseNumber(number, ',')
	return point || comma
}

// isKnownUnit reports whether a unit is absent, a symbol, or one of units.
func isKnownUnit(unit string) bool {
	return strings.IndexFunc(unit, unicode.IsLetter) < 0 || strings.Contains(units, " "+strings.ToLower(unit)+" ")
}
