package response

import (
	"io"
	"net/http"
	"strings"
)

// prettyParam is the parameter with which any native request gets indented JSON.
const prettyParam = "pretty"

// TakePretty removes prettyParam from the request, and reports whether it was there.
func TakePretty(r *http.Request) bool {
	if !strings.Contains(r.URL.RawQuery, prettyParam) {
		return false
	}
	pretty := false
	var others []string
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if name != prettyParam {
			others = append(others, pair)
			continue
		}
		pretty = value != "false" && value != "0"
	}
	r.URL.RawQuery = strings.Join(others, "&")
	return pretty
}

// Indenter indents a stream of compact JSON.
type Indenter struct {
	depth          int
	quoted, escape bool
	opened         bool // the last byte opened an object or array
}

// Append appends the next piece of the text to b.
func (i *Indenter) Append(b, piece []byte) []byte {
	for _, c := range piece {
		switch {
		case i.quoted:
			i.quoted = i.escape || c != '"'
			i.escape = !i.escape && c == '\\'
			b = append(b, c)
			continue
		case c == '}' || c == ']':
			i.depth--
			if !i.opened {
				b = i.line(b)
			}
			i.opened = false
			b = append(b, c)
			continue
		case i.opened:
			b = i.line(b)
		}
		i.opened = c == '{' || c == '['
		b = append(b, c)
		switch c {
		case '{', '[':
			i.depth++
		case '"':
			i.quoted = true
		case ',':
			b = i.line(b)
		case ':':
			b = append(b, ' ')
		}
	}
	return b
}

func (i *Indenter) line(b []byte) []byte {
	b = append(b, '\n')
	for range i.depth {
		b = append(b, ' ', ' ')
	}
	return b
}

// prettyWriter writes JSON through an indenter.
type prettyWriter struct {
	to     io.Writer
	indent Indenter
	text   []byte
}

// Write implements io.Writer.
func (w *prettyWriter) Write(piece []byte) (int, error) {
	w.text = w.indent.Append(w.text[:0], piece)
	if _, err := w.to.Write(w.text); err != nil {
		return 0, err
	}
	return len(piece), nil
}
