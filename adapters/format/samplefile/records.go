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
	recordNamesMax = 10_000 // members of all records of a file
	recordDepthMax = 100
)

// records reads JSON objects that are no samples as rows of a table, in which each member is a column. A member of an object in
// another has the names of both.
type records struct {
	objects objectForm
	names   []string
	at      map[string]int // by name
	isHead  func() bool    // see Options
}

// areRecords reports whether a text begins with an object that is neither a sample nor an export of VictoriaMetrics.
func areRecords(head string) bool {
	r := newRecords(strings.NewReader(head), nil)
	members := map[string]json.RawMessage{}
	if r.objects.next() != nil || json.Unmarshal(r.objects.object, &members) != nil {
		return false
	}
	has := func(name string) bool { return members[name] != nil }
	return !has("metric_name") && !has("timestamps") && !isResult(members) && len(members) > 1
}

// recordsLayout looks through all records of a text for the names of their members.
func recordsLayout(text func() (io.Reader, error), o Options) (l layout, err error) {
	from, err := text()
	if err != nil {
		return l, err
	}
	r := newRecords(from, nil)
	r.isHead = o.isHead
	for {
		cells, err := r.next(true)
		if errors.Is(err, io.EOF) {
			return layout{separator: ',', header: r.names, written: r.names, records: true, rows: l.rows}, nil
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
	r := &records{names: names, at: map[string]int{}}
	for i, name := range names {
		r.at[name] = i
	}
	r.objects.restart(text)
	return r
}

// next returns the members of the next record by their columns. Members without a column get one if the columns are not known yet.
func (r *records) next(learn bool) ([]string, error) {
	if err := r.objects.next(); err != nil {
		if r.isHead != nil && r.isHead() {
			err = io.EOF
		}
		return nil, err
	}
	cells := make([]string, len(r.names))
	d := json.NewDecoder(bytes.NewReader(r.objects.object))
	d.UseNumber()
	unknown := ""
	err := members(d, 0, "", func(name, text string) {
		at, known := r.at[name]
		if !known && !learn {
			unknown = name
			return
		}
		if !known {
			at = len(r.names)
			r.at[name], r.names, cells = at, append(r.names, name), append(cells, "")
		}
		cells[at] = text
	})
	if err != nil {
		return nil, atLine(r.objects.began, err)
	}
	if unknown != "" {
		return nil, invalid("line %d: the member %s is not in the lines that were looked through first", r.objects.began, quote(unknown))
	}
	return cells, nil
}

// members calls use with each text, number and truth of the next JSON value. Lists are left out.
func members(d *json.Decoder, depth int, name string, use func(name, text string)) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	if depth > recordDepthMax {
		return errors.New("it has more than " + strconv.Itoa(recordDepthMax) + " objects and lists in one another")
	}
	switch t := token.(type) {
	case json.Delim:
		for d.More() {
			if t == '[' {
				err = members(d, depth+1, "", func(string, string) {})
			} else if token, err = d.Token(); err == nil {
				member, _ := token.(string)
				if name != "" {
					member = name + "." + member
				}
				err = members(d, depth+1, member, use)
			}
			if err != nil {
				return err
			}
		}
		_, err = d.Token() // the end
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
