package wildcard

import (
	"regexp"
	"strings"
)

// valueBytesMax bounds the values that may be meant as patterns. People type no longer ones.
const valueBytesMax = 256

var (
	// statusClass matches classes of HTTP status codes: 5xx, 50x and [45]xx.
	statusClass = regexp.MustCompile(`(\b[1-5]|\[[1-5-]+\])(xx|XX)\b|\b[45]0[xX]\b`)
	// patternSyntax matches what is usual in a regular expression, and unusual in the value of a tag.
	patternSyntax = regexp.MustCompile(`\.[*+.]|\\d|\[[\d-]+\]|^\^`)
	// prefixPattern matches a pattern such as ^web, whose author expects it to match a part of a value.
	prefixPattern = regexp.MustCompile(`^\^[\w-]+$`)
	separator     = regexp.MustCompile(`\s*[,|]\s*`)
	unknownDigits = strings.NewReplacer("x", ".", "X", ".")
	globWildcards = strings.NewReplacer("[*]", ".*", "[?][?]", "..")
)

// mayResemblePattern is a quick test that spares ordinary values all others.
func mayResemblePattern(value string) bool {
	if len(value) > valueBytesMax {
		return false
	}
	hasOperator := strings.ContainsAny(value, `*,|[\^`) || strings.Contains(value, "..") ||
		strings.Contains(value, ".+") || strings.Contains(value, "??")
	mayBeClass := strings.Contains(value, "xx") || strings.Contains(value, "XX") ||
		strings.Contains(value, "0x") || strings.Contains(value, "0X")
	return hasOperator || mayBeClass
}

// meantByText returns the pattern that a text such as 5xx, web-*, 5.. or 500,502 resembles, or "".
func meantByText(text string) string {
	if !mayResemblePattern(text) {
		return ""
	}
	if patternSyntax.MatchString(text) && isValid(text) {
		if meant := meantByPattern(text); meant != "" {
			return meant
		}
		return text
	}
	items := []string{text}
	if separator.MatchString(text) {
		items = separator.Split(withoutBrackets(text), -1)
	}
	var patterns []string
	for _, item := range items {
		if item != "" {
			patterns = append(patterns, expandClasses(globWildcards.Replace(quoteOperators(item))))
		}
	}
	if meant := strings.Join(patterns, "|"); meant != quoteOperators(text) {
		return meant
	}
	return ""
}

// meantByPattern returns the pattern that one such as 5xx, web-*, ^web or 500,502 may stand for, or "".
func meantByPattern(pattern string) string {
	if !mayResemblePattern(pattern) {
		return ""
	}
	meant := expandClasses(pattern)
	switch {
	case prefixPattern.MatchString(pattern):
		meant = meant[1:] + ".*"
	case isSimple(pattern):
		meant = strings.ReplaceAll(strings.ReplaceAll(meant, ".*", "*"), "*", ".*")
		meant = separator.ReplaceAllString(meant, "|")
	}
	if meant == pattern || !isValid(meant) {
		return ""
	}
	return meant
}

// alternativesOf splits a pattern such as (404|5xx). Any more complex pattern is one alternative.
func alternativesOf(pattern string) []string {
	if list := withoutBrackets(pattern); pattern != "" && pattern[0] != '{' && isSimple(list) {
		return strings.Split(list, "|")
	}
	return []string{pattern}
}

// isSimple reports whether a pattern has no group, character class, count or escape sequence.
func isSimple(pattern string) bool { return !strings.ContainsAny(pattern, `()[]{}\`) }

func isValid(pattern string) bool {
	_, err := regexp.Compile(pattern)
	return err == nil
}

func withoutBrackets(list string) string {
	for _, pair := range []string{"()", "{}"} {
		if strings.HasPrefix(list, pair[:1]) && strings.HasSuffix(list, pair[1:]) {
			return list[1 : len(list)-1]
		}
	}
	return list
}

func expandClasses(pattern string) string {
	return statusClass.ReplaceAllStringFunc(pattern, unknownDigits.Replace)
}

// quoteOperators is regexp.QuoteMeta with brackets wherever they work, since a string of PromQL would need each
// backslash doubled.
func quoteOperators(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case strings.ContainsRune(`.+*?()|{}$`, r):
			b.WriteString("[" + string(r) + "]")
		case strings.ContainsRune(`[]^\`, r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// ResemblesPattern reports whether a condition on a text may be rejected.
func ResemblesPattern(text string) bool { return meantByText(text) != "" }

// Literal returns a pattern that matches only a text, and is never rejected.
func Literal(text string) string {
	pattern := strings.ReplaceAll(quoteOperators(text), ",", "[,]")
	return statusClass.ReplaceAllStringFunc(pattern, func(class string) string {
		last := len(class) - 1
		return class[:last] + "[" + class[last:] + "]"
	})
}
