package tree

import (
	"slices"
	"strconv"
	"strings"
)

// FoldCase puts a name into lower case as DuckDB and PostgreSQL do, which change only ASCII letters.
func FoldCase(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, name)
}

// SameName compares names as DuckDB does.
func SameName(a, b string) bool { return FoldCase(a) == FoldCase(b) }

// BeginsWith reports whether text has a word at an offset, which may be -1.
func BeginsWith(text string, at int, word string) bool {
	return at >= 0 && at+len(word) <= len(text) && SameName(text[at:at+len(word)], word)
}

// QuoteString returns a string literal.
func QuoteString(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns a quoted name.
func QuoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Joined returns a comma-separated list.
func Joined[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ", ")
}

// Numbered returns a list with format for each of arguments, in which $ becomes $1, $2 and so on.
func Numbered(format string, arguments []*Node) string {
	number := 0
	return Joined(arguments, func(*Node) string {
		number++
		return strings.ReplaceAll(format, "$", "$"+strconv.Itoa(number))
	})
}

// SetOf returns the set of the words in names.
func SetOf(names string) map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(names) {
		set[name] = true
	}
	return set
}

// AppendNew appends the items that a set lacks.
func AppendNew[T comparable](set []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(set, item) {
			set = append(set, item)
		}
	}
	return set
}

// ItemAt returns an item, or the zero value if there is none with the index.
func ItemAt[T any](items []T, i int) (item T) {
	if i < 0 || i >= len(items) {
		return item
	}
	return items[i]
}

// HasName reports whether names has this one, in any case.
func HasName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return SameName(name, other) })
}
