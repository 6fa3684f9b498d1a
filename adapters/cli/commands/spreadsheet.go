package commands

import (
	"encoding/csv"
	"errors"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

var errSpreadsheetWithoutCSV = fault.Field("--spreadsheet", "is given without -o csv", "both")

// sheet rewrites the CSV of an export so that a spreadsheet does not interpret tags as formulas.
type sheet struct {
	*io.PipeWriter
	done chan error
}

func newSheet(out io.Writer) *sheet {
	from, to := io.Pipe()
	s := &sheet{to, make(chan error, 1)}
	go func() { // ends at close
		err := copySheet(csv.NewReader(from), csv.NewWriter(out), isTimeOrValue)
		s.done <- errors.Join(err, from.CloseWithError(err))
	}()
	return s
}

// close flushes the remaining rows.
func (s *sheet) close() error { return errors.Join(s.PipeWriter.Close(), <-s.done) }

func isTimeOrValue(column int, _ string) bool { return column < 2 }

// printSheet prints the CSV of a statement so that a spreadsheet interprets no cell as a formula.
func (s *session) printSheet(from io.Reader) error {
	return copySheet(csv.NewReader(from), csv.NewWriter(s.stdout), isNegativeNumber)
}

// isNegativeNumber recognizes the only numbers of a result that begin like a formula. CSV has no column types.
func isNegativeNumber(_ int, cell string) bool {
	if !strings.HasPrefix(cell, "-") {
		return false
	}
	number, err := strconv.ParseFloat(cell, 64)
	return err == nil && !math.IsInf(number, 0)
}

// copySheet copies CSV, and escapes the cells that are not exempt. It restores the empty lines that package csv skips,
// since each is a row with a single NULL.
func copySheet(from *csv.Reader, to *csv.Writer, isExempt func(column int, cell string) bool) error {
	writeEmptyLines := func(count int) {
		for range count {
			_ = to.Write(nil) // the writer keeps its error
		}
	}
	for nextLine := 1; ; {
		offset := from.InputOffset()
		row, err := from.Read()
		if errors.Is(err, io.EOF) {
			writeEmptyLines(int(from.InputOffset() - offset))
			to.Flush()
			return to.Error()
		}
		if err != nil {
			return err
		}
		line, _ := from.FieldPos(0)
		writeEmptyLines(line - nextLine)
		nextLine = line + 1
		for i, cell := range row {
			nextLine += strings.Count(cell, "\n")
			if !isExempt(i, cell) {
				row[i] = show.SpreadsheetCell(cell)
			}
		}
		if err := to.Write(row); err != nil {
			return err
		}
	}
}
