// Package statement defines the value types of SQL queries.
package statement

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// TextBytesMax bounds the text of a statement.
	TextBytesMax = 64 << 10
	// TablesMax bounds the tables that a statement names.
	TablesMax = 100
	// TagsMax bounds the tags of a metric that is a table: each has a column.
	TagsMax = 1000
)

// Format is the encoding of a result. The numbers are part of the wire format.
type Format uint8

// The formats.
const (
	JSON    Format = 1 // an array of objects, one for each row
	CSV     Format = 2 // with a line of column names
	Parquet Format = 3
	Arrow   Format = 4 // the stream of its IPC format
	Rows    Format = 5 // a Description, and rows of typed values
	Schema  Format = 6 // only the Description; the statement does not run
)

// ErrTooLarge is returned for a statement that exceeds its memory limit.
var ErrTooLarge = fault.New(fault.Unprocessable, "statement_too_large",
	"the statement needs more memory than it may use; read fewer samples, or join and sort less at once")

// Statement is one read-only SQL statement. Build it with New.
type Statement struct {
	text    string
	format  Format
	options Options
}

// New checks the length and the characters of text, not its grammar.
func New(text string, format Format) (Statement, error) {
	switch {
	case strings.TrimSpace(text) == "":
		return Statement{}, fault.Field("statement", "is empty", "a SELECT statement")
	case len(text) > TextBytesMax:
		return Statement{}, fault.Field("statement", "has more than "+strconv.Itoa(TextBytesMax)+" bytes",
			"a shorter one")
	}
	if err := checkCharacters("statement", text); err != nil {
		return Statement{}, err
	}
	return Statement{text: text, format: format}, nil
}

func checkCharacters(field, text string) error {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return fault.Field(field, "is not text", "UTF-8 without null characters")
	}
	return nil
}

// Text returns the statement as it was given.
func (s Statement) Text() string { return s.text }

// Format returns the requested encoding of the result.
func (s Statement) Format() Format { return s.format }
