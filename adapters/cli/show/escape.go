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

// Escape writes the characters that a terminal would interpret as \uXXXX, as JSON and PromQL strings do. Tabs and line
// feeds are kept.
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

// SpreadsheetCell escapes text for a CSV cell, and prefixes an apostrophe if a spreadsheet would run it as a formula.
func SpreadsheetCell(text string) string {
	if text != "" && strings.IndexByte("=+-@\t\r", text[0]) >= 0 {
		return "'" + Escape(text)
	}
	return Escape(text)
}

// csvText is SpreadsheetCell for tables that programs also read: numbers such as -1 and +Inf are unchanged.
func csvText(text string) string {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return text
	}
	return SpreadsheetCell(text)
}
