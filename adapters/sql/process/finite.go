package process

import (
	"bytes"
	"io"
	"slices"
)

// finiteJSON replaces the numbers that JSON does not have by null. DuckDB writes them as NaN and Infinity.
type finiteJSON struct {
	to      io.Writer
	text    []byte
	word    []byte // letters outside of texts that may go on
	inText  bool
	escaped bool
}

// Write implements io.Writer.
func (f *finiteJSON) Write(b []byte) (int, error) {
	// No string spans lines, so whole lines without such a number need no closer look.
	first, last := bytes.IndexByte(b, '\n')+1, bytes.LastIndexByte(b, '\n')+1
	lines := b[first:last]
	f.text = f.text[:0]
	f.replace(b[:first])
	if slices.ContainsFunc(suspects, func(word []byte) bool { return bytes.Contains(lines, word) }) {
		f.replace(lines)
	} else {
		f.text = append(f.text, lines...)
	}
	f.replace(b[last:])
	if _, err := f.to.Write(f.text); err != nil {
		return 0, err
	}
	return len(b), nil
}

// suspects are parts of all words that endWord replaces.
var suspects = [][]byte{[]byte("NaN"), []byte("nan"), []byte("Inf"), []byte("inf")}

// replace appends b with the replacements.
func (f *finiteJSON) replace(b []byte) {
	for _, c := range b {
		if f.inText {
			f.text = append(f.text, c)
			f.inText = c != '"' || f.escaped
			f.escaped = c == '\\' && !f.escaped
			continue
		}
		if c == '-' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' {
			f.word = append(f.word, c)
			continue
		}
		f.endWord()
		f.text = append(f.text, c)
		f.inText = c == '"'
	}
}

// endWord appends the word. None is at the end of a result, which is an array.
func (f *finiteJSON) endWord() {
	switch string(f.word) {
	case "":
		return
	case "NaN", "-NaN", "nan", "-nan", "Infinity", "-Infinity", "inf", "-inf":
		f.text = append(f.text, "null"...)
	default:
		f.text = append(f.text, f.word...)
	}
	f.word = f.word[:0]
}
