package show

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// Escape returns text with the characters that a terminal would obey written as \uXXXX, which is also how JSON and
// PromQL strings spell them. Tabs and line feeds stay.
func Escape(text string) string {
	escaped, _, _ := transform.String(escaper{}, text) // escaper returns no errors of its own.
	return escaped
}

// NewEscaper returns a writer that applies Escape. Close flushes it, and leaves out open.
func NewEscaper(out io.Writer) io.WriteCloser { return transform.NewWriter(out, escaper{}) }

type escaper struct{ transform.NopResetter }

// Transform implements transform.Transformer.
func (escaper) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read < len(src) {
		if !atEOF && !utf8.FullRune(src[read:]) {
			return written, read, transform.ErrShortSrc
		}
		r, size := utf8.DecodeRune(src[read:])
		next := src[read : read+size]
		if r != '\t' && r != '\n' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			next = fmt.Appendf(nil, `\u%04x`, r)
		}
		if written+len(next) > len(dst) {
			return written, read, transform.ErrShortDst
		}
		written += copy(dst[written:], next)
		read += size
	}
	return written, read, nil
}

// SpreadsheetCell returns text for a CSV cell: escaped, and with an apostrophe before what a spreadsheet would run as a
// formula.
func SpreadsheetCell(text string) string {
	if text != "" && strings.IndexByte("=+-@\t\r", text[0]) >= 0 {
		return "'" + Escape(text)
	}
	return Escape(text)
}

// csvText is SpreadsheetCell for tables that programs read, too: numbers such as -1 and +Inf stay as they are.
func csvText(text string) string {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return text
	}
	return SpreadsheetCell(text)
}
