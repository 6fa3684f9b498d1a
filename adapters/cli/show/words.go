package show

import (
	"fmt"
	"regexp"
	"strings"
)

// Plural returns a count with its noun, such as "1 row" or "2 rows".
func Plural(n int, one string) string { return PluralOf(n, one, one+"s") }

// PluralOf is Plural for an irregular noun.
func PluralOf(n int, one, more string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, more)
}

// ShellWord quotes text for a POSIX shell.
func ShellWord(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// plainWord matches what a shell takes as it is.
var plainWord = regexp.MustCompile(`^[\w./:=+,@-]+$`)

// QuoteIfNeeded is ShellWord, except for text that needs no quotes.
func QuoteIfNeeded(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return ShellWord(text)
}
