package samplefile

import (
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// choicesMax bounds the columns that a stop offers for one role.
const choicesMax = 5

var (
	// extensions matches the end of a file's name, such as .csv.gz.
	extensions = regexp.MustCompile(`(\.[A-Za-z]+)?(\.(gz|zst|bz2))?$`)
	// yearNames matches names of columns with years.
	yearNames = regexp.MustCompile(`(?i)year|^(yr|jahr|année|anno|año)$`)
	// datePartNames matches names of columns that continue a year.
	datePartNames = regexp.MustCompile(`(?i)^(month|mo|mon|monat|quarter|week|day|doy|period)$`)
)

func (c *columns) used() guess.Roles {
	return guess.Roles{
		Times: c.namesOf(c.times), Values: c.namesOf(c.valueIndexes()), Tags: c.namesOf(c.tags), All: c.names,
		HasColumnTag: slices.ContainsFunc(c.values, valueColumn.hasColumnTag),
	}
}

// valueChoices offers each of these columns as the only one with values.
func (c *columns) valueChoices(at []int) (choices []guess.Choice) {
	for _, name := range c.namesOf(at[:min(len(at), choicesMax)]) {
		choices = append(choices, c.namingValues("if "+quote(name)+" has the values", []string{name}))
	}
	return choices
}

// namingValues returns the choice of some value columns. The tags of events stay inferred, because named ones tell
// events apart.
func (c *columns) namingValues(meaning string, names []string) guess.Choice {
	if !c.hasTags || c.hasIDs {
		return guess.NewChoice(meaning, "value", names...)
	}
	return c.used().WithValues(names...).Choice(meaning)
}

// timeChoices offers the columns that may have times.
func (c *columns) timeChoices(stats []columnStats) (choices []guess.Choice) {
	for i, k := range stats {
		choice := guess.NewChoice("if "+quote(c.names[i])+" is the time", "time", c.names[i])
		isYear := yearNames.MatchString(c.names[i]) && k.isBetween(1000, 2200)
		switch {
		case c.names[i] == "":
		case k.isTimed() && isDateOnly(k) && c.clockOf(stats, i) >= 0:
			choices = append(choices, guess.NewChoice(choice.Meaning, "time", c.names[i], c.names[c.clockOf(stats, i)]))
		case k.isTimed() && isDateOnly(k) && c.doubtfulClockOf(stats, i) >= 0:
			clock := c.names[c.doubtfulClockOf(stats, i)]
			choices = append(choices, choice,
				guess.NewChoice(choice.Meaning+", with "+quote(clock)+" as the time of day", "time", c.names[i], clock))
		case 2*(k.timed+k.looseTimes) > k.filled, isYear && !c.hasSplitDates():
			choices = append(choices, choice)
		case k.isBetween(serialMin, serialMax) && (i == 0 || timeWords.MatchString(c.names[i])):
			choice.Meaning = "if " + quote(c.names[i]) + " has the serial dates of a spreadsheet"
			choices = append(choices, choice.With(guess.Flag{Name: "time-format", Values: []string{serialFormat}}))
		}
	}
	return choices[:min(len(choices), choicesMax)]
}

func (c *columns) hasSplitDates() bool {
	return slices.ContainsFunc(c.names, yearNames.MatchString) &&
		slices.ContainsFunc(c.names, datePartNames.MatchString)
}

// isBetween reports whether all cells of a column are numbers in a range.
func (k columnStats) isBetween(least, most float64) bool {
	for cell := range k.distinct {
		if n, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64); err != nil || n < least || n > most {
			return false
		}
	}
	return k.filled > 0
}

func (c *columns) askForTime(stats []columnStats) error {
	choices := c.timeChoices(stats)
	switch {
	case len(choices) > 0:
	case c.hasSplitDates():
		return invalid("the date is split over several of the columns %s; expected it in one, such as 2025-11-27",
			quoteNames(c.names))
	case slices.ContainsFunc(c.names, isNumber): // Without times, the header is unknown, too.
		return invalid("no column has times, as in %s; expected one with cells such as 2025-11-27 10:30:00, or its "+
			"name in --time", quoteNames(c.names))
	}
	return stop(fault.Field("--time", "is missing", "the column with the time: one of "+quoteNames(c.names)),
		choices...)
}

// metricOfFile returns the name of a file without its extensions, or "" if it has none.
func metricOfFile(path string) string {
	name := extensions.ReplaceAllString(filepath.Base(path), "")
	if name == "-" || name == "." {
		return ""
	}
	return name
}

// askForMetric offers the name of the file.
func askForMetric(problem error, o Options) error {
	name := metricOfFile(o.Name)
	if name == "" {
		return problem
	}
	return stop(problem, guess.NewChoice("to name the metric after the file", "metric", name))
}

func (c *columns) addUndecided(at int) {
	c.roles[at] = asTag
	c.undecided = append(c.undecided, at)
}

// askForTags stops at the numeric columns that may be tags or values.
func (c *columns) askForTags(stats []columnStats) error {
	names, used := c.namesOf(c.undecided), c.used()
	expected := quoteNames(names) + " if its numbers distinguish series; or --value with the columns that have values"
	if c.hasUndecidedKey {
		expected = "the columns that distinguish series, such as " + quoteNames(names) +
			", whose numbers differ at equal times"
	}
	var choices []guess.Choice
	if len(c.values) > 0 {
		choices = append(choices, used.Choice("if "+quoteNames(names)+" distinguishes series"))
	}
	wouldMerge := c.hasUndecidedKey && slices.ContainsFunc(c.undecided, func(i int) bool {
		name := c.names[i]
		return stats[i].isID(name) || c.identifies(i, stats[i]) || rowNumbers.MatchString(name) ||
			identifierNames.MatchString(name) || locationNames.MatchString(name)
	})
	switch meaning := "if " + quoteNames(names) + " is a quantity, and identifies no series"; {
	case wouldMerge:
	case !c.hasTags:
		choices = append(choices, guess.NewChoice(meaning, "value", names...))
	case c.wide:
		choices = append(choices, used.WithValues(slices.Concat(used.Values, names)...).Choice(meaning))
	default:
		choices = append(choices, used.WithoutTags(names...).Choice(meaning))
	}
	return stop(fault.Field("--tag", "is missing", expected), choices...)
}

// badValue adds to the error for a cell the ways to read it as a duration, and to import the other columns.
func (t *table) badValue(v valueColumn, cell string, err error) error {
	used := t.usedColumns()
	if used.AreFixed || v.clock != "" || v.isDuration {
		return err
	}
	var choices []guess.Choice
	if v.mayBeDuration && isDuration(cell) {
		choices = append(choices, t.durationChoice(t.options, v.at))
	}
	others := used.WithValues(except(used.Values, []string{v.name})...)
	switch {
	case len(used.Values) < 2:
	case ids.MatchString(v.name) || numberNames.MatchString(v.name) || identifierNames.MatchString(v.name):
		choices = append(choices, others.WithTags(v.name).Choice("if "+quote(v.name)+" is a tag"))
	default:
		choices = append(choices, others.Choice("to skip the column "+quote(v.name)))
	}
	if len(choices) == 0 {
		return err
	}
	return stop(err, choices...)
}
