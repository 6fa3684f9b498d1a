package samplefile

import (
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// checkUnknownUnits stops at inferred tags that look like measurements in a unit that is not listed, such as 21.7*C.
func (c *columns) checkUnknownUnits(stats []columnStats, o Options) error {
	const topic = "unit"
	names := c.namesOf(slices.DeleteFunc(slices.Clone(c.tags), func(i int) bool { return !stats[i].hasUnknownUnit() }))
	if len(names) == 0 || o.decidesByTags(topic) {
		return nil
	}
	used := c.used()
	measured := used.WithValues(slices.Concat(used.Values, names)...)
	return doubt([]guess.Choice{
		measured.Choice("to store " + quoteNames(names) + " as values"),
		used.Choice("to store " + quoteNames(names) + " as tags").Deciding(topic),
	}, "the numbers in ", quoteNames(names), " have an unknown unit, so they may be values or tags")
}

// hasUnknownUnit reports whether the cells are varying decimals with one unit that is not listed.
func (k columnStats) hasUnknownUnit() bool {
	var common string
	numbers, hasFraction := 0, false
	for cell := range k.distinct {
		if hasNoValue(cell) {
			continue
		}
		number, unit := splitAmount(cell)
		isVersion := strings.IndexAny(unit, "-+_") == 0 || strings.HasSuffix(number, ".") // 1.2-beta, 1.x
		if !isParsable(number) || isKnownUnit(unit) || isVersion || (numbers > 0 && unit != common) {
			return false
		}
		common = unit
		numbers++
		hasFraction = hasFraction || strings.ContainsAny(number, ".,")
	}
	return numbers > 1 && hasFraction
}
