package samplefile

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// idColumnOf returns the index of the column with event IDs, or -1.
func idColumnOf(names []string, o Options) (int, error) {
	if o.ID != "" {
		at := columnOf(names, o.ID)
		if at < 0 {
			return at, fault.Field("--id", "is "+quote(o.ID), "one of the columns "+quoteNames(names))
		}
		return at, nil
	}
	at := slices.Index(names, metric.EventIDColumn)
	if at < 0 {
		return at, nil
	}
	if last := len(names) - 1; at < last && names[last] == metric.EventIDColumn { // The first is a tag.
		return last, nil
	}
	tags := o.Tags
	if len(tags) == 0 && o.TagsOf != nil && o.Metric != "" {
		tags, _ = o.TagsOf(o.Metric)
	}
	if slices.Contains(tags, metric.EventIDColumn) {
		return -1, nil
	}
	return at, nil
}

// eventIDOf returns the zero EventID for an empty cell.
func eventIDOf(cell []byte) (metric.EventID, error) {
	if len(cell) == 0 {
		return metric.EventID{}, nil
	}
	return metric.NewEventID(cell)
}

// withoutIDs finds the column with IDs, and returns the layout of the others, whose roles do not depend on it.
func (t *table) withoutIDs(l layout) (_ layout, err error) {
	if t.idColumn, err = idColumnOf(l.header, t.options); err != nil || t.idColumn < 0 {
		return l, err
	}
	if l.annotated {
		return l, fault.Field("--id", "is given for tables of InfluxDB, whose columns vary", "a plain table")
	}
	l.header = without(slices.Clone(l.header), t.idColumn)
	l.written = without(slices.Clone(l.written), t.idColumn)
	for i, cells := range l.rows {
		l.rows[i] = without(cells, t.idColumn)
	}
	return l, nil
}

// takeID sets the ID of the current row, and returns its other cells.
func (t *table) takeID(cells []string) []string {
	t.id = ""
	if t.idColumn < 0 || t.idColumn >= len(cells) || len(cells) == 1 {
		return cells
	}
	t.id = cells[t.idColumn]
	if !t.layout.records {
		if t.options.ID != "" && t.options.ID != metric.EventIDColumn && !t.rows.quoted[t.idColumn] {
			t.id = stripFormula(strings.TrimSpace(t.id))
		}
		t.rows.quoted = without(t.rows.quoted, t.idColumn)
	}
	return without(cells, t.idColumn)
}

func without[T any](cells []T, at int) []T {
	return slices.Delete(cells, min(at, len(cells)), min(at+1, len(cells)))
}
