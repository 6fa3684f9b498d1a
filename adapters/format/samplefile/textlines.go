package samplefile

import (
	"errors"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// isTextLine reports whether a row is a message, as programs write them between their results: it has words, and no
// number. Beside a time, a cell such as <5 or 12x is a mistyped value instead.
func isTextLine(cells []string) bool {
	hasTime, hasWords, hasOthers := false, false, false
	for _, cell := range cells {
		cell = strings.TrimSpace(cell)
		first, _ := utf8.DecodeRuneInString(cell)
		switch {
		case isGap(cell):
		case !hasTime && isLooseTime(cell), isClock(cell):
			hasTime = true
		case isNumber(cell) || isAmount(cell) || isPrice(cell),
			strings.EqualFold(cell, "true") || strings.EqualFold(cell, "false"):
			return false
		case unicode.IsLetter(first) || first == '[':
			hasWords = true
		default:
			hasOthers = true
		}
	}
	if hasTime {
		return hasWords && !hasOthers
	}
	return hasWords || hasOthers
}

// isPrice reports whether a cell is a number with a currency that is not understood, such as USD 40 or kr 0.50.
func isPrice(cell string) bool {
	const symbolLettersMax = 3
	parts := oneNumber.FindStringSubmatch(cell)
	if parts == nil {
		return false
	}
	word := strings.Trim(parts[1]+parts[3], " .-")
	return looksLikeMoney(cell) || isMoneyWord(word) ||
		(cents.MatchString(parts[2]) && utf8.RuneCountInString(word) <= symbolLettersMax)
}

// isSkippable reports whether a row is a line of text. With the name of the time column, it begins another table.
func (t *table) isSkippable(cells []string) bool {
	name := t.names[t.columns.times[0]]
	return isTextLine(cells) && !t.hasDuration(cells) && (name == "" || columnOf(cells, name) < 0)
}

// offerSkipping adds the choice to skip lines of text to the error for a row, if the row is one.
func (t *table) offerSkipping(cells []string, err error) error {
	if !t.isSkippable(cells) {
		return err
	}
	text := strings.TrimRight(strings.Join(cells, string(t.separator)), string(t.separator))
	skip := guess.NewChoice("to skip and count the lines without a number, such as "+quote(text), "skip-text", "true")
	if d, is := errors.AsType[*guess.DoubtError](err); is {
		return stop(d.Problem, slices.Insert(d.Choices, 0, skip)...)
	}
	return stop(err, skip)
}

// aboveTextLines returns the choices for a row of names that only lines of text separate from the data.
func aboveTextLines(read []row, width int) []guess.Choice {
	first := slices.IndexFunc(read, row.isData)
	for i, r := range slices.Backward(read[:max(first, 0)]) {
		if !isTextLine(r.cells) {
			break
		}
		if filled(r.cells) >= width {
			return headerChoices(read, i)
		}
	}
	return nil
}

// isMessageAboveData reports whether the row at an index is too narrow for the header, and a wider one precedes it.
func isMessageAboveData(read []row, at, width int) bool {
	return at > 0 && at+1 < len(read) && !read[at].isHashed() && filled(read[at+1].cells) > len(read[at].cells) &&
		read[at+1].isData() && len(aboveTextLines(read, width)) > 0
}
