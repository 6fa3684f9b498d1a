package duck

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	compareEqual          = "COMPARE_EQUAL"
	compareLess           = "COMPARE_LESSTHAN"
	compareLessOrEqual    = "COMPARE_LESSTHANOREQUALTO"
	compareGreater        = "COMPARE_GREATERTHAN"
	compareGreaterOrEqual = "COMPARE_GREATERTHANOREQUALTO"
)

// mirrored are the comparisons with their sides exchanged.
var mirrored = map[string]string{
	compareEqual: compareEqual, compareLess: compareGreater, compareLessOrEqual: compareGreaterOrEqual,
	compareGreater: compareLess, compareGreaterOrEqual: compareLessOrEqual,
}

// timesWhere returns the times for which a comparison with a time of a period can be true.
func timesWhere(comparison string, with metric.Interval) metric.Interval {
	switch comparison {
	case compareGreater:
		return metric.Interval{From: with.From + 1, To: metric.AllTime.To}
	case compareGreaterOrEqual:
		return metric.Interval{From: with.From, To: metric.AllTime.To}
	case compareLess:
		return metric.Interval{From: metric.AllTime.From, To: with.To - 1}
	case compareLessOrEqual:
		return metric.Interval{From: metric.AllTime.From, To: with.To}
	}
	return with
}

// requirements splits conditions of a plan at AND and BETWEEN.
func requirements(conditions ...node) (all []node) {
	for _, c := range conditions {
		bound := func(end, exclusive, inclusive string) node {
			comparison := node{keyType: inclusive, keyLeft: c[keyInput], keyRight: c[end]}
			if c[end+"_inclusive"] == false {
				comparison[keyType] = exclusive
			}
			return comparison
		}
		switch c.text(keyType) {
		case "CONJUNCTION_AND":
			all = append(all, requirements(nodes(c.list(keyChildren))...)...)
		case "COMPARE_BETWEEN":
			all = append(all, bound(keyLower, compareGreater, compareGreaterOrEqual))
			all = append(all, bound(keyUpper, compareLess, compareLessOrEqual))
		default:
			all = append(all, c)
		}
	}
	return all
}

// satisfying returns the samples of target for which a condition can be true. Unless that is all of them, it is also
// not true for the NULLs that an outer join puts in place of a missing sample.
func (p *planner) satisfying(target *reference, in row, condition node) (s selection) {
	operands := nodes(condition.list(keyChildren))
	switch kind := condition.text(keyType); kind {
	case "CONJUNCTION_AND", "COMPARE_BETWEEN":
		s = everything
		for _, required := range requirements(condition) {
			s = s.and(p.satisfying(target, in, required))
		}
	case "CONJUNCTION_OR":
		for _, alternative := range operands {
			s = s.or(p.satisfying(target, in, alternative))
		}
	case "COMPARE_IN":
		for _, value := range operands[1:] {
			s = s.or(target.comparing(p.estimate(in, operands[0]), compareEqual, p.estimate(in, value)))
		}
	case "BOUND_FUNCTION":
		tag, text := p.estimate(in, condition.item(keyChildren, 0)), p.estimate(in, condition.item(keyChildren, 1))
		return target.matching(tag, condition.text(keyName), text.constant.text(keyValue))
	default:
		x, y := p.estimate(in, condition.child(keyLeft)), p.estimate(in, condition.child(keyRight))
		return target.comparing(x, kind, y).and(target.comparing(y, mirrored[kind], x))
	}
	return s
}

// comparing returns the samples for which a comparison of x with y can be true.
func (f *reference) comparing(x estimate, comparison string, y estimate) selection {
	y = y.asTime(x.unit)
	switch {
	case x.of != f || x.sealed || y.of == f || mirrored[comparison] == "":
		return everything
	case x.tag != "" && comparison == compareEqual:
		return tagEqualTo(x.tag, y)
	case x.unit == 0 || x.unit != y.unit:
		return everything
	}
	others := []metric.Interval{{}}
	if y.of != nil {
		others = y.of.periods
	}
	if y.of != nil && y.sealed {
		f.subquery = y.of
	}
	var periods []metric.Interval
	for _, o := range others {
		with := metric.Interval{From: o.From + y.offset.From - x.offset.To, To: o.To + y.offset.To - x.offset.From}
		periods = append(periods, timesWhere(comparison, with))
	}
	return during(periods...)
}

// These bound the values that other nodes match a tag against. Only DuckDB applies a condition with more values,
// longer ones or control characters.
const (
	matchedValuesMax = 1000
	matchedBytesMax  = 8 << 10
	patternBytesMax  = 256
)

// tagEqualTo returns the samples whose tag can equal a constant or another tag.
func tagEqualTo(key string, y estimate) selection {
	s := everything
	switch text, isText := y.constant[keyValue].(string); {
	case y.tag != "":
		for _, m := range y.of.tags {
			if m.Key == y.tag {
				m.Key = key
				s.tags = append(s.tags, m)
			}
		}
	case !isText || len(text) > matchedBytesMax || strings.ContainsFunc(text, unicode.IsControl):
	case text == "": // no tag is empty
		return selection{}
	default:
		s.tags = []wire.Match{{Key: key, Values: []string{text}}}
	}
	return s
}

// likePatterns has LIKE and the functions to which DuckDB simplifies it. $ is their second argument.
var likePatterns = map[string]string{"~~": "$", "prefix": "$%", "suffix": "%$", "contains": "%$%"}

var likeWildcards = strings.NewReplacer("%", ".*", "_", ".")

// matching returns the samples for which a function of x and a string can be true.
func (f *reference) matching(x estimate, function, text string) selection {
	like := strings.Replace(likePatterns[function], "$", text, 1)
	if x.of != f || x.sealed || x.tag == "" || like == "" || len(like) > patternBytesMax {
		return everything
	}
	pattern := likeWildcards.Replace(regexp.QuoteMeta(like))
	return selection{periods: everything.periods, tags: []wire.Match{{Key: x.tag, Pattern: pattern}}}
}
