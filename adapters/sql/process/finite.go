package process

import (
	"bytes"
	"io"
	"slices"
)

// finiteJSON replaces non-finite numbers, which JSON lacks, by null. DuckDB writes them as NaN and Infinity.
type finiteJSON struct {
	to       io.Writer
	buf      []byte
	word     []byte // an unfinished word outside strings
	inString bool
	escaped  bool
}

// Write implements io.Writer.
func (f *finiteJSON) Write(b []byte) (int, error) {
	// No string spans lines, so whole lines without such a number need no closer look.
	first, last := bytes.IndexByte(b, '\n')+1, bytes.LastIndexByte(b, '\n')+1
	lines := b[first:last]
	f.buf = f.buf[:0]
	f.replace(b[:first])
	if slices.ContainsFunc(suspects, func(word []byte) bool { return bytes.Contains(lines, word) }) {
		f.replace(lines)
	} else {
		f.buf = append(f.buf, lines...)
	}
	f.replace(b[last:])
	if _, err := f.to.Write(f.buf); err != nil {
		return 0, err
	}
	return len(b), nil
}

// suspects are substrings of all words that endWord replaces.
var suspects = [][]byte{[]byte("NaN"), []byte("nan"), []byte("Inf"), []byte("inf")}

// replace appends b with the replacements.
func (f *finiteJSON) replace(b []byte) {
	for _, c := range b {
		if f.inString {
			f.buf = append(f.buf, c)
			f.inString = c != '"' || f.escaped
			f.escaped = c == '\\' && !f.escaped
			continue
		}
		if c == '-' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' {
			f.word = append(f.word, c)
			continue
		}
		f.endWord()
		f.buf = append(f.buf, c)
		f.inString = c == '"'
	}
}

// endWord appends the pending word. A result is an array, so it never ends in a word.
func (f *finiteJSON) endWord() {
	switch string(f.word) {
	case "":
		return
	case "NaN", "-NaN", "nan", "-nan", "Infinity", "-Infinity", "inf", "-inf":
		f.buf = append(f.buf, "null"...)
	default:
		f.buf = append(f.buf, f.word...)
	}
	f.word = f.word[:0]
}
