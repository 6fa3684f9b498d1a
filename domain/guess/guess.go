// Package guess describes what an import has guessed about a table, and the ways in which its user can decide that.
package guess

import "slices"

// DoubtError stops an import at a guess against which something speaks. It has the options that decide it.
type DoubtError struct {
	Problem error
	Choices []Choice // the most likely first
	HasIDs  bool     // the rows are events, in a table that has no Roles yet
}

// Error implements error.
func (d *DoubtError) Error() string { return d.Problem.Error() }

// Unwrap returns the problem.
func (d *DoubtError) Unwrap() error { return d.Problem }

// Choice is one way to read an input.
type Choice struct {
	Meaning string
	Flags   []Flag
	// Decides names the doubts that the choice answers, where its flags could also have been set for another reason.
	Decides []string
}

// These are in the Decides of a Choice.
const (
	// OtherTime marks the choice of another time column, because some rows lack the usual one.
	OtherTime = "other time"
	// SkipsUntimed has those rows skipped instead. No flag does that.
	SkipsUntimed = "skips untimed rows"
)

// Flag is an option of the command line, without its dashes. Its values replace the given ones; none removes it.
type Flag struct {
	Name   string
	Values []string
}

// NewChoice returns a Choice that sets one flag.
func NewChoice(meaning, flag string, values ...string) Choice {
	return Choice{Meaning: meaning, Flags: []Flag{{Name: flag, Values: values}}}
}

// With returns the choice with further flags, which replace those of the same name.
func (c Choice) With(flags ...Flag) Choice {
	c.Flags = slices.DeleteFunc(slices.Clone(c.Flags), func(f Flag) bool { return Choice{Flags: flags}.Sets(f.Name) })
	c.Flags = append(c.Flags, flags...)
	return c
}

// Deciding returns the choice as the answer to further doubts.
func (c Choice) Deciding(doubts ...string) Choice {
	c.Decides = slices.Concat(c.Decides, doubts)
	return c
}

// Sets reports whether the choice has a flag.
func (c Choice) Sets(flag string) bool {
	return slices.ContainsFunc(c.Flags, func(f Flag) bool { return f.Name == flag })
}

// Values returns those that the choice gives a flag.
func (c Choice) Values(flag string) []string {
	for _, f := range c.Flags {
		if f.Name == flag {
			return f.Values
		}
	}
	return nil
}

// Extensions are the ways to import columns that a table skips.
type Extensions struct {
	Metrics []Choice // store further metrics
	Tags    []Choice // store the same rows in other series
}
