// Package condition parses the conditions that people type, such as status=~5.. or value>500. The console's
// promql/filter.js has the same grammar, and both are tested with one list of cases.
package condition

import (
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Forms describes the grammar, for error messages.
const Forms = "host=web-1, host!=web-1, host=~web-.*, host!~web-.* or a comparison such as value>500"

// valueKey is the name by which conditions refer to the value of a sample.
const valueKey = "value"

// Condition compares a tag with a text or a pattern, or the value of a sample with a number.
type Condition struct {
	Key, Operator, Text string
	// Op is how the tag Key is compared. It is 0 for a comparison of the value.
	Op metric.MatcherOp
}

// String returns the condition without spaces around its operator.
func (c Condition) String() string { return c.Key + c.Operator + c.Text }

// IsOfValue reports whether the condition compares the value of a sample.
func (c Condition) IsOfValue() bool { return c.Op == 0 }

var (
	// syntax also matches the operators of other languages, so that errors can give the right spelling.
	syntax  = regexp.MustCompile(`(?s)^([^=!<>~]*)(=~|!~|!==?|==?|<>|[<>]=?|~=?)(.*)$`)
	respelt = map[string]string{"==": "=", "!==": "!=", "<>": "!=", "~": "=~", "~=": "=~"}
	tagOps  = map[string]metric.MatcherOp{
		"=": metric.MatchAnyOf, "!=": metric.MatchNoneOf, "=~": metric.MatchPattern, "!~": metric.MatchNotPattern,
	}
	statusClass = regexp.MustCompile(`^(>=|<)([3-5])00$`)
)

// Parse parses a condition; field names it in errors. A tag may be called value: only >, >=, <, <=, == and != with a
// number compare the value of a sample.
func Parse(field, text string) (Condition, error) {
	c, expected := parse(text)
	if expected != "" {
		return Condition{}, fault.Field(field, "is "+fault.Quote(text), expected)
	}
	return c, nil
}

// parse returns a condition, or else how to write it.
func parse(text string) (c Condition, expected string) {
	parts := syntax.FindStringSubmatch(text)
	if parts == nil {
		return c, Forms
	}
	c = Condition{Key: strings.TrimSpace(parts[1]), Operator: parts[2], Text: strings.TrimSpace(parts[3])}
	c.Op = tagOps[c.Operator]
	isOrder := c.Op == 0 && respelt[c.Operator] == ""
	comparesNumber := (isOrder || c.Operator == "==" || c.Operator == "!=") && isNumber(c.Text)
	switch {
	case c.Key == valueKey && comparesNumber:
		c.Op = 0
		return c, ""
	case c.Key == "" && comparesNumber:
		return c, valueKey + c.String()
	case c.Key == "":
		return c, Forms
	case c.Key == valueKey && isOrder:
		return c, "a number without a unit, such as value" + c.Operator + "500"
	case isOrder && comparesNumber: // The key may be the name of the metric, as in latency_ms>300.
		return c, patternFor(c) + "; for the value of samples, write " + valueKey + c.Operator + c.Text
	case isOrder:
		return c, patternFor(c)
	case c.Op == 0:
		return c, c.Key + respelt[c.Operator] + c.Text
	}
	return c, ""
}

func isNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil || errors.Is(err, strconv.ErrRange)
}

// patternFor says what to write in place of a condition that orders the values of a tag.
func patternFor(c Condition) string {
	const reason = ", since tags are compared as text"
	class := statusClass.FindStringSubmatch(c.Operator + c.Text)
	switch {
	case class == nil:
		return "one of = != =~ !~" + reason + ", as in status=~5.."
	case class[1] == "<":
		return c.Key + "=~[1-" + string(class[2][0]-1) + "].." + reason
	case class[2] == "5":
		return c.Key + "=~5.." + reason
	}
	return c.Key + "=~[" + class[2] + "-5].." + reason
}
