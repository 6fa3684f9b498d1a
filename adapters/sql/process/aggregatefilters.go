package process

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// untypedForm is how drivers write a value that they send without its type. A tag may have such a text too, as a GUID
// in braces, so it keeps its meaning.
type untypedForm struct {
	text       *regexp.Regexp
	isPattern  bool     // the text is usual in a pattern
	onlyBeside []string // the text is usual unless the tag has one of these values
	remedy     string
}

var untypedForms = []untypedForm{
	{text: regexp.MustCompile(`(?s)^\{.*\}$`), remedy: "if it is a list, cast the parameter with ::text[]"},
	{
		text: regexp.MustCompile(`(?s)^(\(.*\)|\[.*\])$`), isPattern: true,
		remedy: "if it is a list, pass an array instead of a tuple or a string, and cast it with ::text[]",
	},
	{
		text: regexp.MustCompile(`^[tf01]$`), onlyBeside: []string{"true", "false"},
		remedy: "if it is a boolean, cast the parameter with ::boolean",
	},
	{
		text:   regexp.MustCompile(`^\d{4}-\d\d-\d\d[ T][\d:.Z+-]+$`),
		remedy: "tags are text, so pass a date or a time as the string that was written",
	},
	{text: regexp.MustCompile(`^-?\d+\.0+$`), remedy: "tags are text, so cast a whole number with ::bigint"},
}

// checkFilters returns a warning for each filter of aggregate() that has an untypedForm, and matches no series.
func (c *session) checkFilters(ctx context.Context, q aggregate.Query) (warnings []string, err error) {
	for _, m := range q.Matchers().List() {
		for _, form := range untypedForms {
			values := slices.DeleteFunc(
				slices.Clone(m.Values),
				func(v string) bool { return !form.text.MatchString(v) },
			)
			if len(values) == 0 || (form.isPattern && m.Op == metric.MatchPattern) {
				continue
			}
			exists, err := c.source.HasTagValue(ctx, q.Metric(), m.Key, values)
			isSuspect := !exists
			if err == nil && isSuspect && form.onlyBeside != nil {
				isSuspect, err = c.source.HasTagValue(ctx, q.Metric(), m.Key, form.onlyBeside)
			}
			if err != nil {
				return nil, err
			}
			if isSuspect {
				warnings = append(
					warnings,
					fmt.Sprintf("aggregate(): no series has the value %+.40q in the tag %+.40q; %s",
						values[0], m.Key, form.remedy),
				)
			}
		}
	}
	return warnings, nil
}
