// Package show renders results as tables, CSV and charts.
package show

import (
	"encoding/csv"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Table is a result in rows. A cell is a string, a number, a Numeral, a Term, Bytes, a time.Time or time.Duration, or
// nil for an unknown value.
type Table struct {
	Columns []string
	Rows    [][]any
	Zone    *time.Location // of times; nil: UTC
	// CSVTimeLayout is the format of times in CSV. The default is RFC 3339.
	CSVTimeLayout string
}

// Add appends a row.
func (t *Table) Add(cells ...any) { t.Rows = append(t.Rows, cells) }

// Text writes the table with aligned columns.
func (t *Table) Text(out io.Writer) error {
	w := table.NewWriter()
	w.SetStyle(table.Style{Box: table.BoxStyle{PaddingRight: "  "}})
	w.AppendHeader(cells(t.Columns, func(c string) any {
		return Plain(strings.ToUpper(strings.ReplaceAll(c, "_", " ")))
	}))
	configs := make([]table.ColumnConfig, len(t.Columns))
	for i := range t.Columns {
		configs[i].Number = i + 1
		if t.isNumeric(i) {
			configs[i].Align, configs[i].AlignHeader = text.AlignRight, text.AlignRight
		}
	}
	w.SetColumnConfigs(configs)
	for _, row := range t.Rows {
		w.AppendRow(cells(row, func(c any) any {
			if at, is := c.(time.Time); is && t.Zone != nil {
				return at.In(t.Zone).Format(timeLayout)
			}
			return textCell(c)
		}))
	}
	for line := range strings.Lines(w.Render() + "\n") {
		if _, err := fmt.Fprintln(out, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// CSV writes the table as CSV, with numbers and times at full precision.
func (t *Table) CSV(out io.Writer) error {
	w := csv.NewWriter(out)
	if err := w.Write(cells(t.Columns, csvText)); err != nil {
		return err
	}
	for _, row := range t.Rows {
		if err := w.Write(cells(row, t.csvCell)); err != nil {
			return err
		}
	}
	w.Flush()
	return w.Error()
}

// isNumeric reports whether a column contains only numbers.
func (t *Table) isNumeric(column int) bool {
	some := false
	for _, row := range t.Rows {
		switch row[column].(type) {
		case nil:
		case int, int64, uint64, float64, Numeral, Bytes:
			some = true
		default:
			return false
		}
	}
	return some
}

func cells[From, To any](from []From, convert func(From) To) []To {
	to := make([]To, len(from))
	for i, c := range from {
		to[i] = convert(c)
	}
	return to
}
