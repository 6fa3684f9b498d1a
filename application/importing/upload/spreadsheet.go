package upload

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	second = 1000 * metric.Millisecond
	minute = 60 * second
	// Spreadsheets keep digitsMax digits of a number, and show an exponent from exponentMin on.
	digitsMax   = 15
	exponentMin = 1e11
)

var decimal = regexp.MustCompile(`^[-+]?\d+(\.\d+)?([eE]\d{1,2})?$`)

// spellings has the ways in which a cell comes back from a spreadsheet.
var spellings = []func(cell string) string{asNumber, withExponent, escaped}

func asNumber(cell string) string {
	if cell == "true" || cell == "false" {
		return strings.ToUpper(cell)
	}
	if !decimal.MatchString(cell) {
		return cell
	}
	if digits := strings.TrimLeft(cell, "+0"); len(digits) > digitsMax && !strings.ContainsAny(digits, "-.eE") {
		return digits[:digitsMax] + strings.Repeat("0", len(digits)-digitsMax)
	}
	number, _ := strconv.ParseFloat(cell, 64) // it has matched
	return strconv.FormatFloat(number, 'f', -1, 64)
}

func withExponent(cell string) string {
	if number, err := strconv.ParseFloat(cell, 64); err == nil && number >= exponentMin && decimal.MatchString(cell) {
		return strconv.FormatFloat(number, 'G', 6, 64)
	}
	return asNumber(cell)
}

func escaped(cell string) string {
	if strings.IndexAny(cell, "=+-@\t\r") == 0 {
		return "'" + cell
	}
	return cell
}

// rewrittenKeys returns the key of a series, and those that it has in each of the spellings.
func rewrittenKeys(series metric.Series) []string {
	keys := []string{series.Key()}
	for _, spell := range spellings {
		list := slices.Clone(series.Tags().All())
		for i := range list {
			list[i].Value = spell(list[i].Value)
		}
		tags, errTags := metric.NewTags(list)
		if other, err := metric.NewSeries(series.Name(), tags); err == nil && errTags == nil { // or no input has it
			keys = append(keys, other.Key())
		}
	}
	return slices.Compact(keys)
}

// eachRewritten visits what a spreadsheet may make of the slot of an event, whose series has these rewrittenKeys.
func eachRewritten(s slot, keys []string, visit func(slot)) {
	ids, times := []string{s.id}, []metric.Timestamp{s.at}
	for _, spell := range spellings {
		ids = append(ids, spell(s.id))
	}
	for _, unit := range []metric.Timestamp{metric.Millisecond, second, minute} {
		times = append(times, s.at/unit*unit, (s.at+unit/2)/unit*unit)
	}
	times = slices.Compact(times)
	for _, id := range slices.Compact(ids) {
		for _, key := range keys {
			for _, at := range times {
				visit(slot{key: key, id: id, at: at})
			}
		}
	}
}
