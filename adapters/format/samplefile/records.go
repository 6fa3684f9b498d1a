package samplefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
)

const (
	recordNamesMax = 10_000 // distinct members across all records of a file
	recordDepthMax = 100
	arraysNamedMax = 100
)

// records reads JSON objects that are not samples as rows of a table, with a column for each member. A nested member is
// named by its dotted path.
type records struct {
	objects objectFormat
	names   []string
	cells   []string       // of the last record, one for each name
	at      map[string]int // by name
	arrays  []string       // the first members that are arrays with elements
}

// areRecords reports whether the input starts with an object that is not a sample, a query response or a
// VictoriaMetrics export.
func areRecords(head string) bool {
	r := newRecords(strings.NewReader(head), nil)
	members := map[string]json.RawMessage{}
	if r.objects.next() != nil || json.Unmarshal(r.objects.object, &members) != nil {
		return false
	}
	has := func(name string) bool { return members[name] != nil }
	return !has("metric_name") && !has("timestamps") && !isResponse(members) && len(members) > 1
}

// recordsLayout scans all records for the names of their members.
func recordsLayout(text func() (io.Reader, error)) (l layout, err error) {
	from, err := text()
	if err != nil {
		return l, err
	}
	r := newRecords(from, nil)
	for {
		cells, err := r.next(true)
		if errors.Is(err, io.EOF) {
			return layout{
				separator: ',',
				header:    r.names,
				written:   r.names,
				records:   true,
				rows:      l.rows,
				arrays:    r.arrays,
			}, nil
		}
		if err != nil {
			return l, err
		}
		if len(r.names) > recordNamesMax {
			return l, invalid("line %d: the objects have more than %d members", r.objects.began, recordNamesMax)
		}
		if len(l.rows) < headRowsMax {
			l.rows = append(l.rows, slices.Clone(cells))
		}
	}
}

func newRecords(text io.Reader, names []string) *records {
	r := &records{names: names, cells: make([]string, len(names)), at: map[string]int{}}
	for i, name := range names {
		r.at[name] = i
	}
	r.objects.restart(text)
	return r
}

// next returns the members of the next record by column, until the next call. If addColumns is set, new members get a
// column.
func (r *records) next(addColumns bool) ([]string, error) {
	if err := r.objects.next(); err != nil {
		return nil, err
	}
	cells := r.cells
	clear(cells)
	d := json.NewDecoder(bytes.NewReader(r.objects.object))
	d.UseNumber()
	unknown := ""
	err := r.members(d, 0, "", func(name, text string) {
		at, known := r.at[name]
		if !known && !addColumns {
			unknown = name
			return
		}
		if !known {
			at = len(r.names)
			r.at[name], r.names, cells = at, append(r.names, name), append(cells, "")
		}
		cells[at] = text
	})
	r.cells = cells
	if err != nil {
		return nil, atLine(r.objects.began, err)
	}
	if unknown != "" {
		return nil, invalid("line %d: the member %s does not appear in the lines that were analyzed first",
			r.objects.began, quote(unknown))
	}
	return cells, nil
}

// members calls use with each string, number and boolean in the next JSON value. Arrays are skipped.
func (r *records) members(d *json.Decoder, depth int, name string, use func(name, text string)) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	if depth > recordDepthMax {
		return errors.New("it has more than " + strconv.Itoa(recordDepthMax) + " levels of nested objects and arrays")
	}
	switch t := token.(type) {
	case json.Delim:
		for d.More() {
			if t == '[' {
				err = r.skipElement(d, depth+1, name)
			} else if token, err = d.Token(); err == nil {
				member, _ := token.(string)
				if name != "" {
					member = name + "." + member
				}
				err = r.members(d, depth+1, member, use)
			}
			if err != nil {
				return err
			}
		}
		_, err = d.Token() // the closing delimiter
		return err
	case string:
		use(name, t)
	case json.Number:
		use(name, t.String())
	case bool:
		use(name, strconv.FormatBool(t))
	case nil:
		use(name, "")
	}
	return nil
}

// skipElement skips the next element of an array, and records the array's name.
func (r *records) skipElement(d *json.Decoder, depth int, array string) error {
	if len(r.arrays) < arraysNamedMax {
		r.arrays = union(r.arrays, []string{array})
	}
	return r.members(d, depth, array, func(string, string) {})
}

// SkippedArrays describes Notes.Arrays.
func SkippedArrays(names []string) string {
	return "the arrays " + quoteNames(names) + " are skipped; if one has the samples, save it as a file of its own"
}
