package samplefile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// namesakes returns the indexes of the columns with exactly this name.
func namesakes(names []string, name string) (at []int) {
	for i, other := range names {
		if strings.TrimSpace(other) == name {
			at = append(at, i)
		}
	}
	return at
}

// distinctName returns the name by which options know a column. Columns of one name are numbered, as in "Pace (2)".
func distinctName(names []string, at int) string {
	name := names[at]
	if same := namesakes(names, name); name != "" && len(same) > 1 {
		return name + " (" + strconv.Itoa(slices.Index(same, at)+1) + ")"
	}
	return name
}

// numberedColumnOf returns the index of the column whose distinctName has a number and is this name, or -1.
func numberedColumnOf(names []string, name string) int {
	plain, suffix, _ := strings.CutLast(name, " (")
	number, err := strconv.Atoi(strings.TrimSuffix(suffix, ")"))
	if err != nil || number < 1 || !strings.HasSuffix(suffix, ")") {
		return -1
	}
	first := columnOf(names, plain)
	if first < 0 {
		return -1
	}
	if same := namesakes(names, strings.TrimSpace(names[first])); len(same) > 1 && number <= len(same) {
		return same[number-1]
	}
	return -1
}

// withNumberedNames returns a header in which the columns of one name are numbered, if an option names one of them so.
// Other names stay, since roles are inferred from them.
func withNumberedNames(header []string, o Options) []string {
	numbered := slices.Clone(header)
	for _, name := range slices.Concat(o.Times, o.Values, o.Tags, []string{o.ID}) {
		if at := numberedColumnOf(header, name); at >= 0 && !slices.Contains(header, name) {
			for _, i := range namesakes(header, header[at]) {
				numbered[i] = distinctName(header, i)
			}
		}
	}
	return numbered
}

// checkNames stops at two columns with the same name if it matters which is meant. An option tells apart names that
// differ in case.
func (c *columns) checkNames(stats []columnStats, o Options) error {
	if c.export {
		return nil
	}
	given := slices.Concat(o.Times, o.Values)
	for later, name := range c.names {
		for earlier := range later {
			if name == "" || !strings.EqualFold(name, c.names[earlier]) {
				continue
			}
			isExact := name == c.names[earlier]
			isInDoubt := func(i int) bool {
				isRead := slices.Contains(c.times, i) || i == c.metric || c.isValue(i)
				if isExact {
					return isRead || c.isTag(i)
				}
				return isRead && !slices.Contains(given, c.names[i])
			}
			if isInDoubt(earlier) || isInDoubt(later) {
				return stop(invalid("the columns %d and %d are both called %s; expected a name for each",
					earlier+1, later+1, quote(name)), c.namesakeChoices(stats, earlier, later)...)
			}
		}
	}
	return nil
}

// namesakeChoices returns the ways to tell two columns apart: both in their roles, or either in the role of one.
func (c *columns) namesakeChoices(stats []columnStats, pair ...int) (choices []guess.Choice) {
	if !c.hasTags || slices.Contains(pair, c.metric) { // No option names these columns.
		return nil
	}
	choiceOf := func(roles columns, meaning string) guess.Choice {
		choice := roles.used().Choice(meaning)
		if slices.ContainsFunc(roles.times, func(i int) bool { return slices.Contains(pair, i) }) {
			choice = choice.With(guess.Flag{Name: "time", Values: c.namesOf(roles.times)})
		}
		return choice
	}
	used := slices.DeleteFunc(slices.Clone(pair), func(i int) bool {
		return !slices.Contains(c.times, i) && !c.isValue(i) && !c.isTag(i)
	})
	if len(used) == len(pair) {
		return []guess.Choice{choiceOf(*c, "to import both, as "+quoteNames(c.namesOf(pair)))}
	}
	for _, at := range pair {
		if at == used[0] || stats[at].filled > 0 {
			meaning := "to use column " + strconv.Itoa(at+1) + " for all rows, and skip the other"
			choices = append(choices, choiceOf(c.replacing(used[0], at), meaning))
		}
	}
	return choices
}

// replacing returns the roles in which one column has that of another.
func (c *columns) replacing(old, at int) columns {
	replaced := *c
	replaced.times = slices.Clone(c.times)
	replaced.tags = slices.Clone(c.tags)
	replaced.values = slices.Clone(c.values)
	if i := slices.Index(c.times, old); i >= 0 {
		replaced.times[i] = at
	}
	if i := slices.Index(c.tags, old); i >= 0 {
		replaced.tags[i] = at
	}
	if i := slices.Index(c.valueIndexes(), old); i >= 0 {
		replaced.values[i].at = at
	}
	return replaced
}
