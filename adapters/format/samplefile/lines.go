package samplefile

import (
	"bufio"
	"errors"
	"io"
	"strings"
)

// lineBytesMax bounds a line, and a row whose cells contain newlines.
const lineBytesMax = 16 << 20

// lineReader reads input line by line.
type lineReader struct {
	in     *bufio.Reader
	number int // of the last line read, 1-based
	long   []byte
}

func newLineReader(text io.Reader) *lineReader {
	return &lineReader{in: bufio.NewReaderSize(text, 64<<10)}
}

// next returns the next line without its newline, or io.EOF after the last one.
func (l *lineReader) next() (string, error) {
	l.number++
	line, err := l.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		l.long = append(l.long[:0], line...)
		for errors.Is(err, bufio.ErrBufferFull) {
			if len(l.long) > lineBytesMax {
				return "", invalid("line %d has more than %d MiB; expected one sample or row a line",
					l.number, lineBytesMax>>20)
			}
			line, err = l.in.ReadSlice('\n')
			l.long = append(l.long, line...)
		}
		line = l.long
	}
	if err != nil && (!errors.Is(err, io.EOF) || len(line) == 0) {
		return "", err
	}
	if line[len(line)-1] == '\n' {
		line = line[:len(line)-1]
	}
	return strings.TrimPrefix(string(line), "\ufeff"), nil // byte order mark of a concatenated file
}

// rowReader reads the rows of a table.
type rowReader struct {
	*lineReader
	separator byte
	first     int // the line on which the last row began
	cells     []string
	quoted    []bool   // whether a cell was in quotes
	records   *records // the source of the rows, if not nil
}

// next returns the cells of the next row, which are valid until the following call.
func (r *rowReader) next() ([]string, error) {
	if r.records != nil {
		cells, err := r.records.next(false)
		r.first, r.quoted = r.records.objects.began, []bool{true}
		return cells, err
	}
	line, err := r.lineReader.next()
	if err != nil {
		return nil, err
	}
	r.first = r.number
	r.cells, r.quoted = r.cells[:0], r.quoted[:0]
	rest := line
	for {
		if begin := strings.TrimLeft(rest, " "); begin != "" && begin[0] == '"' {
			cell, after, err := r.quotedCell(begin[1:])
			if err != nil {
				return nil, err
			}
			r.cells, r.quoted = append(r.cells, cell), append(r.quoted, true)
			if after == "" {
				return r.cells, nil
			}
			rest = after[1:]
			continue
		}
		end := strings.IndexByte(rest, r.separator)
		if end < 0 {
			r.cells, r.quoted = append(r.cells, strings.TrimSuffix(rest, "\r")), append(r.quoted, false)
			return r.cells, nil
		}
		r.cells, r.quoted = append(r.cells, rest[:end]), append(r.quoted, false)
		rest = rest[end+1:]
	}
}

// quotedCell returns the content up to the closing quote, and the rest of the line, which is empty or starts with a
// separator.
func (r *rowReader) quotedCell(text string) (cell, after string, err error) {
	var parts strings.Builder
	for {
		end := strings.IndexByte(text, '"')
		if end < 0 { // the newline belongs to the cell
			parts.WriteString(text)
			parts.WriteByte('\n')
			if parts.Len() > lineBytesMax {
				return "", "", r.unclosed()
			}
			if text, err = r.lineReader.next(); errors.Is(err, io.EOF) {
				return "", "", r.unclosed()
			} else if err != nil {
				return "", "", err
			}
			continue
		}
		after = text[end+1:]
		if strings.HasPrefix(after, `"`) {
			parts.WriteString(text[:end+1])
			text = after[1:]
			continue
		}
		after = strings.TrimLeft(strings.TrimRight(after, "\r"), " ") // Python on Windows writes two.
		if after != "" && after[0] != r.separator {
			return "", "", invalid("line %d has text after a closing quote", r.number)
		}
		if parts.Len() == 0 {
			return text[:end], after, nil
		}
		parts.WriteString(text[:end])
		return parts.String(), after, nil
	}
}

func (r *rowReader) unclosed() error {
	return invalid("line %d has an unclosed quote", r.first)
}
