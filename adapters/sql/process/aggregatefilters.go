package process

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// untypedForm is how drivers write a value that they send without its type. A tag may have such a text too, as a GUID
// in braces, so it keeps its meaning.
type untypedForm struct {
	text      *regexp.Regexp
	isPattern bool                       // the text is usual in a pattern
	meant     func(text string) []string // the values that the tag has if the text is such a form
	remedy    string
}

var untypedForms = []untypedForm{
	{
		text: regexp.MustCompile(`(?s)^\{.*\}$`), meant: elementsOf,
		remedy: "if it is a list, cast the parameter with ::text[]",
	},
	{
		text: regexp.MustCompile(`(?s)^(\(.*\)|\[.*\])$`), isPattern: true, meant: elementsOf,
		remedy: "if it is a list, pass an array instead of a tuple or a string, and cast it with ::text[]",
	},
	{
		text: regexp.MustCompile(`^[tf01]$`), meant: func(string) []string { return []string{"true", "false"} },
		remedy: "if it is a boolean, cast the parameter with ::boolean",
	},
	{
		text: regexp.MustCompile(`^\d{4}-\d\d-\d\d[ T][\d:.Z+-]+$`), meant: spellingsOfTime,
		remedy: "tags are text, so pass a date or a time as the string that was written",
	},
	{
		text:   regexp.MustCompile(`^-?\d+\.0+$`),
		meant:  func(text string) []string { return strings.Split(text, ".")[:1] },
		remedy: "tags are text, so cast a whole number with ::bigint",
	},
}

var element = regexp.MustCompile(`"[^"]+"|'[^']+'|[^,\s][^,]*`)

// elementsOf returns the elements of a list in brackets of any kind.
func elementsOf(list string) []string {
	elements := element.FindAllString(list[1:len(list)-1], -1)
	for i := range elements {
		elements[i] = cmp.Or(strings.Trim(elements[i], `"' `), elements[i])
	}
	return elements
}

var dateAndTime = regexp.MustCompile(`^(.{10}).([\d:]*)`)

// spellingsOfTime returns the usual ways to write a time, and its date.
func spellingsOfTime(text string) []string {
	parts := dateAndTime.FindStringSubmatch(text)
	date, clock := parts[1], parts[2]
	return []string{date, date + " " + clock, date + "T" + clock, date + "T" + clock + "Z"}
}

// checkFilters rejects a filter of aggregate() that has an untypedForm and matches no series, although what it may mean
// does. If neither matches, both give the same result.
func (c *session) checkFilters(ctx context.Context, q aggregate.Query) error {
	for _, m := range q.Matchers().List() {
		for _, form := range untypedForms {
			if err := c.checkFilter(ctx, q.Metric(), m, form); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *session) checkFilter(ctx context.Context, name metric.Metric, m metric.Matcher, form untypedForm) error {
	values := slices.DeleteFunc(slices.Clone(m.Values), func(v string) bool { return !form.text.MatchString(v) })
	isPattern := m.Op == metric.MatchPattern
	if len(values) == 0 || (form.isPattern && isPattern) {
		return nil
	}
	if exists, err := c.source.HasTagValue(ctx, name, m.Key, values); exists || err != nil {
		return err
	}
	if meant := form.meant(values[0]); len(meant) > 0 && !(isPattern && strings.HasPrefix(values[0], "{")) {
		if exists, err := c.source.HasTagValue(ctx, name, m.Key, meant); !exists || err != nil {
			return err
		}
	}
	return fault.Newf(fault.Invalid, "invalid_statement",
		"aggregate(): no series has the value %+.40q in the tag %+.40q; %s", values[0], m.Key, form.remedy)
}
