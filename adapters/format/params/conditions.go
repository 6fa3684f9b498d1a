package params

import (
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/condition"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// conditionsMax bounds the conditions in where, each of which costs a share one read. Repeated = or != on one tag count
// as one.
const conditionsMax = 8

// parseConditions parses the parameters where, which compare the value or a tag.
func parseConditions(p Params, spec *aggregate.QuerySpec, req *aggregate.Request) error {
	count := 0
	for _, text := range p.All("where") {
		c, err := parseCondition(text)
		switch {
		case err != nil:
			return err
		case !c.IsOfValue():
			req.Conditions = addCondition(req.Conditions, c)
		case !spec.Where.IsZero():
			return fault.Field("where", "compares the value twice", "one comparison of the value")
		default:
			count++
			if spec.Where, err = aggregate.ParseWhere(c.String()); err != nil {
				return err
			}
		}
	}
	if count += len(req.Conditions); count > conditionsMax {
		return fault.Field("where", "has "+strconv.Itoa(count)+" conditions", "at most "+strconv.Itoa(conditionsMax))
	}
	conditions, err := metric.NewSelection(req.Conditions)
	if err != nil {
		return err
	}
	req.Selection = spec.Matchers
	spec.Matchers, err = spec.Matchers.And(conditions)
	return err
}

// parseCondition also rejects what would silently match nothing: PromQL's quotes, and an empty text.
func parseCondition(text string) (condition.Condition, error) {
	c, err := condition.Parse("where", text)
	switch {
	case err != nil:
		return c, err
	case c.Text == "":
		return c, fault.Field("where", "is "+fault.Quote(text),
			"a text after "+c.Operator+", or "+c.Key+"!~.+ for the series without the tag")
	case strings.ContainsAny(c.Text[:1], `"'`):
		return c, fault.Field("where", "is "+fault.Quote(text),
			c.Key+c.Operator+strings.Trim(c.Text, `"'`)+", without quotes")
	}
	return c, nil
}

// addCondition adds a condition on a tag. As with tag.<key>, repeated = means any of the values.
func addCondition(matchers []metric.Matcher, c condition.Condition) []metric.Matcher {
	if c.Op == metric.MatchAnyOf || c.Op == metric.MatchNoneOf {
		return addTag(matchers, c.Op, c.Key, "where", c.Text)
	}
	return append(matchers, metric.Matcher{Key: c.Key, Op: c.Op, Values: []string{c.Text}, Field: "where"})
}

// parseComposed parses of, and checks that shares and distinct counts have what they need.
func parseComposed(p Params, spec aggregate.QuerySpec, req *aggregate.Request) (err error) {
	text, given := p.Get("of")
	switch {
	case req.Has(aggregate.Share) && len(req.Conditions) == 0 && spec.Where.IsZero():
		return fault.Field("where", "is missing",
			"the condition whose share to compute, such as value>500 or status=~5..; for each group's share of the "+
				"total, use share_of_sum")
	case (req.Has(aggregate.ShareOfCount) || req.Has(aggregate.ShareOfSum)) && len(spec.GroupBy) == 0:
		return fault.Field(aggregate.FieldGroupBy, "is missing", "the tags whose groups share the total")
	case !given && req.Has(aggregate.CountDistinct):
		return fault.Field("of", "is missing", "the tag whose values count_distinct counts, such as customer")
	case !given:
		return nil
	case !req.Has(aggregate.CountDistinct):
		return fault.Field("of", "is given without count_distinct", "also agg=count_distinct")
	}
	if req.Of, err = aggregate.ParseGroupBy(text); err == nil {
		spec.GroupBy = slices.Concat(spec.GroupBy, req.Of)
		_, err = aggregate.NewQuery(spec)
	}
	if err != nil {
		return fault.Field("of", "is "+fault.Quote(text), "a comma list of tag keys that are not in group_by")
	}
	return nil
}
