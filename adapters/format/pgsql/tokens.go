// Package pgsql has what the PostgreSQL port and the translation of its SQL share: a tokenizer, and the types and
// settings that clients see.
package pgsql

import (
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Token is a word, a quoted name, a string, :: or any other single character. A word may consist of digits.
type Token struct {
	Text  string
	Start int // in bytes
}

// End returns the offset of the byte after the token.
func (t Token) End() int { return t.Start + len(t.Text) }

// Is reports whether the token is this keyword or symbol.
func (t Token) Is(text string) bool { return strings.EqualFold(t.Text, text) }

// Value returns the content of a plain string or a quoted name, and any other token in lower case.
func (t Token) Value() string {
	if n := len(t.Text); n > 1 && t.Text[0] == t.Text[n-1] && (t.Text[0] == '\'' || t.Text[0] == '"') {
		quote := t.Text[:1]
		return strings.ReplaceAll(t.Text[1:n-1], quote+quote, quote)
	}
	return strings.ToLower(t.Text)
}

// Tokens splits SQL into tokens, without spaces and comments. An unterminated string or comment is the last token.
func Tokens(sql string) iter.Seq[Token] {
	return func(yield func(Token) bool) {
		for at := 0; at < len(sql); {
			length := spaceLength(sql[at:])
			if length == 0 {
				length = tokenLength(sql[at:])
				if !yield(Token{Text: sql[at : at+length], Start: at}) {
					return
				}
			}
			at += length
		}
	}
}

// spaceLength returns the length of the space or complete comment with which sql begins, or 0.
func spaceLength(sql string) int {
	switch {
	case strings.IndexByte(" \t\n\r\f", sql[0]) >= 0:
		return 1
	case strings.HasPrefix(sql, "--"):
		if end := strings.IndexAny(sql, "\r\n"); end >= 0 {
			return end
		}
		return len(sql)
	case !strings.HasPrefix(sql, "/*"):
		return 0
	}
	for at, depth := 0, 0; at+1 < len(sql); at++ {
		switch sql[at : at+2] {
		case "/*":
			depth++
			at++
		case "*/":
			depth--
			at++
		}
		if depth == 0 {
			return at + 1
		}
	}
	return 0
}

var dollarQuote = regexp.MustCompile(`^\$(?:[A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$`)

func tokenLength(sql string) int {
	switch {
	case strings.HasPrefix(sql, "/*"):
		return len(sql)
	case strings.HasPrefix(sql, "::"):
		return 2
	case sql[0] == '\'', sql[0] == '"':
		return quotedLength(sql, 0)
	case strings.HasPrefix(sql, "E'"), strings.HasPrefix(sql, "e'"):
		return quotedLength(sql, 1)
	case sql[0] == '$' && dollarQuote.MatchString(sql):
		quote := dollarQuote.FindString(sql)
		_, after, _ := strings.Cut(sql[len(quote):], quote)
		return len(sql) - len(after)
	}
	return max(1, len(sql)-len(strings.TrimLeftFunc(sql, isInWord)))
}

func isInWord(c rune) bool {
	return c >= utf8.RuneSelf || c == '_' || c == '$' || ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') ||
		('A' <= c && c <= 'Z')
}

// quotedLength returns the length of a token whose quote follows a prefix of this length. Only strings with the prefix
// E have backslash escapes.
func quotedLength(sql string, prefix int) int {
	quote := sql[prefix]
	for at := prefix + 1; at < len(sql); at++ {
		switch {
		case sql[at] == '\\' && prefix > 0, sql[at] == quote && at+1 < len(sql) && sql[at+1] == quote:
			at++
		case sql[at] == quote:
			return at + 1
		}
	}
	return len(sql)
}
