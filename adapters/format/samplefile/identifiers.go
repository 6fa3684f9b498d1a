package samplefile

import (
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// parties are the things of a business that have numbers.
const parties = `(^|[_ ./-])(customer|client|account|member|user|merchant|vendor|order|invoice|receipt|transaction|` +
	`contract|article|product|phone|kunden?|konto|rechnungs?|bestell|artikel)`

var (
	// numberNames matches names of columns whose integers identify something.
	numberNames = regexp.MustCompile(
		`(?i:` + parties + `[_ .-]?(id|no\.?|nr\.?|nummer|#)|(^|[_ ./-])id|(zip|postal|post)[_ -]?code)$|` +
			`[a-z]I[dD]$`,
	)
	// countNames matches names of columns whose integers identify something, unless they count it.
	countNames = regexp.MustCompile(`(?i)` + parties + `[_ .-]?(num|number)$`)
	// partyNames matches names of columns whose integers identify or describe an event, but may be a sensor's values.
	partyNames = regexp.MustCompile(`(?i)^` + parties + `$|^(reference|ref|sku|zip|plz|description|memo|year|month)$`)
	// calendarNames matches names of columns whose leading zeros only align them.
	calendarNames = regexp.MustCompile(`(?i)^(year|month)$`)
	// businessNames matches names of columns that mention one of the parties.
	businessNames = regexp.MustCompile(`(?i)` + parties)
	// timeWords matches names of columns that may have times, although they end like an identifier.
	timeWords = regexp.MustCompile(`(?i)time|date|day|epoch`)
)

// identifies reports whether the integers of a column evidently identify or describe something. Leading zeros alone do
// not show that, since meters and banks pad their amounts.
func (c *columns) identifies(at int, k columnStats) bool {
	name := c.names[at]
	isLikely := c.hasIDs || (k.padded > 0 && !calendarNames.MatchString(name))
	isNamed := numberNames.MatchString(name) ||
		(isLikely && (partyNames.MatchString(name) || countNames.MatchString(name)))
	return isNamed && k.filled > 0 && k.integers == k.filled && !c.isIdle(at)
}

// identifiesRows reports whether a column identifies or describes single rows, such as invoices, rather than series,
// such as sensors.
func (c *columns) identifiesRows(at int, k columnStats) bool {
	isNamed := businessNames.MatchString(c.names[at]) || rowNumbers.MatchString(c.names[at])
	return c.identifies(at, k) && (c.hasIDs || (isNamed && 2*len(k.distinct) > k.filled))
}

// valueCandidates returns the numeric columns that may have values.
func (c *columns) valueCandidates(stats []columnStats) (at []int) {
	for i, k := range stats {
		if k.isNumeric() && !unnamed.MatchString(c.names[i]) && !slices.Contains(c.times, i) && !c.identifies(i, k) {
			at = append(at, i)
		}
	}
	return at
}

// withoutIdentifiers returns the inferred value columns without those that identify something, unless all do. In a new
// metric, those whose numbers repeat become tags.
func (c *columns) withoutIdentifiers(at []int, stats []columnStats, o Options) []int {
	values := slices.DeleteFunc(slices.Clone(at), func(i int) bool { return c.identifies(i, stats[i]) })
	if len(values) == 0 || len(values) == len(at) {
		return at
	}
	isNew := len(c.stored(values, o)) == 0
	for _, i := range at {
		if !slices.Contains(values, i) && isNew && !stats[i].isUnique() {
			c.roles[i] = asTag
		}
	}
	return values
}

// checkAmounts stops at a column of amounts that would become a tag because they are not numbers.
func (c *columns) checkAmounts(stats []columnStats, o Options, tags []int) error {
	for i, k := range stats {
		if k.amounts == 0 || k.isNumeric() || k.amounts+k.numeric < k.filled || slices.Contains(tags, i) {
			continue
		}
		name := c.names[i]
		for _, keys := range c.stored(c.valueCandidates(stats), o) {
			if slices.Contains(keys, name) {
				name = ""
			}
		}
		if name != "" {
			return doubt(c.valueChoices(append([]int{i}, c.valueCandidates(stats)...)),
				"the column ", quote(name), " has amounts that are not plain numbers; --value says whether they count")
		}
	}
	return nil
}

// checkValues stops at the guesses about numeric columns that may be right for sensors, but would change a bill.
func (c *columns) checkValues(stats []columnStats, o Options) error {
	values, candidates := c.valueIndexes(), c.valueCandidates(stats)
	isPadded := slices.ContainsFunc(values, func(i int) bool { return stats[i].padded > 0 })
	isGuessed := c.wide && len(candidates) > 1 && c.values[0].clock == ""
	switch {
	case isGuessed && (c.hasIDs || isPadded) && len(values) > 1 && c.values[0].hasColumnTag():
		return doubt(append(c.valueChoices(values), c.namingValues("if all of them count", c.namesOf(values))),
			"the columns ", quoteNames(c.namesOf(values)), " would become one metric, whose sum adds them all")
	case isGuessed && c.hasIDs && len(o.Tags) == 0 && slices.ContainsFunc(candidates, c.isTag):
		choices := c.valueChoices(candidates)
		if len(values) > 1 {
			choices = append(choices, c.namingValues("if they are no values", c.namesOf(values)))
		}
		return doubt(choices, "the numbers in ",
			quoteNames(c.namesOf(slices.DeleteFunc(slices.Clone(candidates), c.isValue))), " may be values or tags")
	}
	return nil
}

// checkParties stops at the first import of events whose customers, or the like, would be skipped.
func (c *columns) checkParties(stats []columnStats, o Options) error {
	var unused []string
	for i, k := range stats {
		if slices.Contains(c.ignored, c.names[i]) && c.identifies(i, k) && partyTags.MatchString(c.names[i]) {
			unused = append(unused, c.names[i])
		}
	}
	if _, isStored := c.storedTags(o); len(unused) == 0 || !c.hasIDs || len(o.Tags) > 0 || isStored {
		return nil
	}
	return doubt([]guess.Choice{c.used().WithTags(unused...).Choice("to sum by them"), c.used().Choice("to skip them")},
		"the numbers in ", quoteNames(unused), " would be no tag, so their totals would be lost")
}

// partyTags matches names of identifiers by which bills are summed.
var partyTags = regexp.MustCompile(`(?i)customer|client|account|member|user|merchant|vendor|kunde|konto`)

func (c *columns) isTag(at int) bool { return slices.Contains(c.tags, at) }
