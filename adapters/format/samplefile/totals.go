package samplefile

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

var (
	// totalLabels matches the cell that calls a row the total or the average of the others.
	totalLabels = regexp.MustCompile(`(?i)(^|\PL)((sub)?total(s|e|es|t)?|totaal|sum(me|a)?|somme|gesamt\pL*|` +
		`average|avg|mean|итого|всего)($|\PL)|合[計计]|[總总][計计]|^(overall|all|min(imum)?|max(imum)?|median)$`)
	// yearCell matches a year, after which the columns of a pivot table are often named.
	yearCell = regexp.MustCompile(`^(19|20)\d\d$`)
)

// totalsEvidence says what shows that a row above the data has its totals. Real headers have numbers too: years,
// depths, or those of sensors.
type totalsEvidence struct {
	hasNumbers bool // that are no years
	hasLabel   bool // such as Total, beside such numbers
	addsUp     bool // each number is the sum of its column
	isUnnamed  bool // it has a fraction, and no name for the time
}

func (e totalsEvidence) isLikely() bool { return e.hasLabel || e.addsUp }

// evidenceOfTotals inspects the row at an index.
func evidenceOfTotals(read []row, at int) (e totalsEvidence) {
	cells := read[at].names()
	if read[at].isData() || (!read[at].hasNumber() && !slices.ContainsFunc(cells, isAmount)) {
		return e
	}
	data := slices.DeleteFunc(slices.Clone(read[at+1:]), func(r row) bool { return !r.isData() })
	if len(data) == 0 {
		return e
	}
	label := joinCells(cells, []int{data[0].timeIndex()})
	if timeName.MatchString(label) || isFigure(label) {
		return e
	}
	numbers, years, sums := 0, 0, 0
	for i, cell := range cells {
		if !isNumber(cell) && !isAmount(cell) {
			continue
		}
		numbers++
		if yearCell.MatchString(cell) {
			years++
		}
		if isSum(cell, data, i, '.') || isSum(cell, data, i, ',') {
			sums++
		}
	}
	e.hasNumbers = numbers > years
	e.isUnnamed = label == "" && slices.ContainsFunc(cells, isFraction)
	e.hasLabel = e.hasNumbers && (totalLabels.MatchString(label) || totalLabels.MatchString(cells[0]))
	e.addsUp = numbers > 0 && sums == numbers
	return e
}

// isSum reports whether a cell is the sum of a column, apart from the rounding of fractions.
func isSum(cell string, data []row, column int, mark byte) bool {
	const tolerance = 1e-3
	parse := func(text string) (float64, bool) {
		number, _ := splitAmount(text)
		return parseNumber(number, mark)
	}
	sum := 0.0
	for _, r := range data {
		if value, ok := parse(joinCells(r.cells, []int{column})); ok {
			sum += value
		}
	}
	total, ok := parse(cell)
	return ok && (sum == total || (sum != math.Trunc(sum) && math.Abs(sum-total) <= tolerance*math.Abs(total)))
}

// checkTotals stops if the row at an index, which would be the header, has totals.
func checkTotals(read []row, at int) error {
	top, e := nearestTotals(read, at)
	if !e.isLikely() && !e.isUnnamed {
		return nil
	}
	totals := "line " + strconv.Itoa(read[top].line) + " has totals instead of names"
	for i, r := range slices.Backward(read[:top]) {
		if !e.isLikely() && (r.names()[0] == "" || r.repeatsName()) { // It groups columns, such as depths.
			continue
		}
		isWide := filled(r.cells) >= max(filled(read[at].cells), 2) ||
			(r.names()[0] == "" && filled(r.cells)+1 >= filled(read[at].cells))
		if isWide && !isUnits(r.cells) && !evidenceOfTotals(read, i).isLikely() && (r.hasOnlyNames() || e.hasLabel) {
			choices := headerChoices(read, i)
			if top < at || !e.addsUp || !e.hasLabel {
				choices = append(choices, headerChoices(read, at)...) // They may be depths, or the numbers of sensors.
			}
			return doubt(choices,
				totals, "; the header may be line ", strconv.Itoa(r.line), " (", quoteNames(r.names()), ")")
		}
	}
	if top == at && e.hasLabel && e.addsUp {
		return invalid("%s; expected a line with the names of the columns first", totals)
	}
	return nil
}

// nearestTotals returns the row at an index, or else the totals above it, if it continues them with other statistics.
func nearestTotals(read []row, at int) (int, totalsEvidence) {
	for i, r := range slices.Backward(read[:at+1]) {
		e := evidenceOfTotals(read, i)
		if !e.hasNumbers || filled(r.cells) < filled(read[at].cells) {
			break
		}
		if e.isLikely() {
			return i, e
		}
	}
	return at, evidenceOfTotals(read, at)
}

func isFraction(cell string) bool { return isNumber(cell) && strings.ContainsAny(cell, ".,") }

// headerChoices returns the choices that make the row at an index the header, by naming some of its columns.
func headerChoices(read []row, at int) []guess.Choice {
	c := columns{names: read[at].names()}
	below := read[at+1:]
	stats := c.statsOfColumns(cellsOf(below[max(slices.IndexFunc(below, row.isData), 0):]))
	choices := c.timeChoices(stats)
	if values := c.namesOf(c.valueCandidates(stats)); len(choices) == 0 && len(values) > 0 { // The time has no name.
		choices = append(choices, guess.NewChoice("", "value", values...))
	}
	for i := range choices {
		meaning := "if line " + strconv.Itoa(read[at].line) + " is the header"
		choices[i].Meaning = strings.TrimSuffix(meaning+", and "+choices[i].Meaning, ", and ")
	}
	return choices
}

// isAboveData reports whether a row before the first one with data lacks a time, as one with totals does.
func (t *table) isAboveData(line int, time string) bool {
	if line >= t.dataLine {
		return false
	}
	isTotal := totalLabels.MatchString(time) || (line == t.totalLine && !isFigure(time))
	return isTotal || !strings.ContainsAny(time, "0123456789")
}
