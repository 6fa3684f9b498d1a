package samplefile

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// names returns the names of the columns, if the row is their header.
func (r row) names() []string {
	names := make([]string, len(r.cells))
	for i, cell := range r.cells {
		names[i] = strings.TrimSpace(cell)
	}
	names[0] = strings.TrimSpace(strings.TrimLeft(names[0], "#"))
	return names
}

// isFigure reports whether a cell is a number or a time, rather than a name.
func isFigure(cell string) bool {
	cell = strings.TrimSpace(cell)
	return isNumber(cell) || isLooseTime(cell) || isClock(cell)
}

// mayBeTime is isFigure for the cell above a column of times. It may be one that counts as none by itself, such as the
// month 1599-12.
func mayBeTime(cell string) bool {
	return isFigure(cell) || (strings.ContainsAny(cell, "0123456789") && !strings.ContainsFunc(cell, unicode.IsLetter))
}

func (r row) hasOnlyNames() bool { return !slices.ContainsFunc(r.cells, isFigure) }

func (r row) hasNumber() bool { return slices.ContainsFunc(r.names(), isNumber) }

// repeatsName reports whether two cells are equal, as in a row that groups the columns.
func (r row) repeatsName() bool {
	names := slices.Sorted(slices.Values(withoutEmpty(r.names())))
	return len(slices.Compact(names)) < len(names)
}

func (r row) isData() bool { return !r.isComment() && isData(r.cells, isLooseTime) }

// timeIndex returns the index of the first cell with a time, or -1.
func (r row) timeIndex() int {
	return slices.IndexFunc(r.cells, func(cell string) bool { return isLooseTime(strings.TrimSpace(cell)) })
}

func cellsOf(rows []row) (cells [][]string) {
	for _, r := range rows {
		cells = append(cells, r.cells)
	}
	return cells
}

// checkHeader stops if another row may be the header instead of the one at this index, unless the wanted names decide.
// It returns the index of the header.
func checkHeader(read []row, at int, wanted []string) (int, error) {
	isWanted := func(i int) bool { return len(wanted) > 0 && rowWith(read[i:i+1], wanted) == 0 }
	if err := checkTotals(read, at); err != nil && !isWanted(at) {
		return at, err
	}
	rival := namesBelow(read, at)
	if rival < 0 {
		rival = namesAbove(read, at)
	}
	switch {
	case rival >= 0 && isWanted(rival):
		return rival, nil
	case rival < 0 || isWanted(at):
		return at, nil
	}
	c := columns{names: read[rival].names()}
	choices := c.timeChoices(c.statsOfColumns(cellsOf(read[rival+1:])))
	if rival < at {
		own := columns{names: read[at].names()}
		for _, choice := range own.timeChoices(own.statsOfColumns(cellsOf(read[at+1:]))) {
			if !mayBeTime(choice.Flags[0].Values[0]) {
				choice.Meaning = "if the columns are called " + quoteNames(own.names)
				choices = append(choices, choice)
			}
		}
	}
	return at, doubt(choices,
		"the header may be line ", strconv.Itoa(read[rival].line), " (", quoteNames(c.names), ") or line ",
		strconv.Itoa(read[at].line), "; --time with the name of the time column decides")
}

// namesBelow returns the index of a row that names more columns than the header, or -1. Between them
// must be dates but no samples, as in a preamble that a spreadsheet has padded.
func namesBelow(read []row, at int) int {
	const preambleRowsMax = 100
	width, hasDate := filled(read[at].cells), read[at].isData() && !read[at].hasNumber()
	for i := at + 1; i+1 < min(len(read), at+preambleRowsMax); i++ {
		if hasDate && filled(read[i].cells) > width && !read[i].isComment() && read[i].hasOnlyNames() {
			return i
		}
		if !read[i].isData() {
			continue
		}
		if read[i].hasNumber() {
			break
		}
		hasDate = true
	}
	return -1
}

// namesAbove returns the index of a row of names above a header that looks like data, or -1. Columns may well be named
// after numbers, but the time column is not.
func namesAbove(read []row, at int) int {
	first := slices.IndexFunc(read[at+1:], row.isData)
	if first < 0 || read[at].hasOnlyNames() {
		return -1
	}
	timeAt := []int{read[at+1+first].timeIndex()}
	name := joinCells(read[at].cells, timeAt)
	for i, r := range slices.Backward(read[:at]) {
		if filled(r.cells) < filled(read[at].cells) || !r.hasOnlyNames() || r.repeatsName() {
			continue
		}
		if mayBeTime(name) ||
			(timeName.MatchString(joinCells(r.names(), timeAt)) && !timeName.MatchString(name)) {
			return i
		}
	}
	return -1
}

// endsWithHeader reports whether at most units follow the header, which is the first of the rows. The rows also end at
// a quote that the head of the table does not close.
func endsWithHeader(head string, rows []row) bool {
	return rows[0].hasOnlyNames() && !slices.ContainsFunc(rows[1:], func(r row) bool { return !isUnits(r.cells) }) &&
		rows[len(rows)-1].line > strings.Count(strings.TrimRight(head, " \t\r\n,;|"), "\n")
}
