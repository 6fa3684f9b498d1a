package pgsql

import (
	"regexp"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

const element = `"(?:[^"\\]|\\.)*"|[^\s",{}\\](?:[^",{}\\]*[^\s",{}\\])?`

var (
	arrayElement = regexp.MustCompile(`(?s)` + element)
	array        = regexp.MustCompile(`(?s)^\s*\{\s*(?:(?:` + element + `)\s*(?:,\s*(?:` + element + `)\s*)*)?\}\s*$`)
	escaped      = regexp.MustCompile(`(?s)\\(.)`)
)

// ParseArray returns the elements of a one-dimensional array in PostgreSQL's text format, such as {a,"b c",NULL}.
func ParseArray(text string) (elements []statement.Parameter, valid bool) {
	if !array.MatchString(text) {
		return nil, false
	}
	for _, found := range arrayElement.FindAllString(text, -1) {
		e := statement.Parameter{Text: found, Null: strings.EqualFold(found, "NULL")}
		if found[0] == '"' {
			e.Text = escaped.ReplaceAllString(found[1:len(found)-1], "$1")
		}
		elements = append(elements, e)
	}
	return elements, true
}

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// QuoteElement returns a string as an element of such an array.
func QuoteElement(text string) string { return `"` + elementEscapes.Replace(text) + `"` }
