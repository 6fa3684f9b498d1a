package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// analysisReport has the figures of each row and system. Both keep the order in which they were first noted.
type analysisReport struct {
	rows, systems []string
	figures       map[reportCell][]float64
}

type reportCell struct{ row, system string }

// note adds a figure to those whose median counts.
func (r *analysisReport) note(row, system string, figure float64) {
	if r.figures == nil {
		r.figures = map[reportCell][]float64{}
	}
	if !slices.Contains(r.rows, row) {
		r.rows = append(r.rows, row)
	}
	if !slices.Contains(r.systems, system) {
		r.systems = append(r.systems, system)
	}
	r.figures[reportCell{row, system}] = append(r.figures[reportCell{row, system}], figure)
}

// set replaces the figures of a cell.
func (r *analysisReport) set(row, system string, figure float64) {
	delete(r.figures, reportCell{row, system})
	r.note(row, system, figure)
}

// raise keeps the highest figure of a cell.
func (r *analysisReport) raise(row, system string, figure float64) {
	highest, _ := r.median(row, system)
	r.set(row, system, max(highest, figure))
}

func (r *analysisReport) median(row, system string) (_ float64, has bool) {
	sorted := slices.Sorted(slices.Values(r.figures[reportCell{row, system}]))
	if len(sorted) == 0 {
		return 0, false
	}
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2, true
}

// addRatios divides the rows that begin with one prefix by those that begin with another.
func (r *analysisReport) addRatios(dividends, divisors, quotients string) {
	for _, row := range slices.Clone(r.rows) {
		name, isDividend := strings.CutPrefix(row, dividends)
		for _, system := range r.systems {
			dividend, hasDividend := r.median(row, system)
			if divisor, hasDivisor := r.median(divisors+name, system); isDividend && hasDividend && hasDivisor {
				r.note(quotients+name, system, dividend/divisor)
			}
		}
	}
}

// print prints a table in Markdown. Its last columns divide the first system by each other one.
func (r *analysisReport) print(out io.Writer, title string) error {
	if len(r.systems) == 0 {
		return nil
	}
	header := slices.Concat([]string{title}, r.systems)
	for _, other := range r.systems[1:] {
		header = append(header, "to "+other)
	}
	lines := [][]string{header, slices.Repeat([]string{"---"}, len(header))}
	for _, row := range r.rows {
		figures := slices.Repeat([]string{unknown}, len(r.systems))
		ratios := slices.Clone(figures)
		first, hasFirst := r.median(row, r.systems[0])
		for i, system := range r.systems {
			figure, has := r.median(row, system)
			if has {
				figures[i] = formatFigure(figure)
			}
			if has && hasFirst {
				ratios[i] = formatFigure(first / figure)
			}
		}
		lines = append(lines, slices.Concat([]string{row}, figures, ratios[1:]))
	}
	var text strings.Builder
	for _, cells := range lines {
		fmt.Fprintf(&text, "| %s \t|\n", strings.Join(cells, " \t| "))
	}
	_, err := fmt.Fprintln(out, text.String())
	return err
}
