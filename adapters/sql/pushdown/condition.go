package pushdown

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// mirrored are the comparisons with their sides exchanged.
var mirrored = map[tree.Op]tree.Op{
	tree.OpEqual: tree.OpEqual, tree.OpLess: tree.OpGreater, tree.OpLessOrEqual: tree.OpGreaterOrEqual,
	tree.OpGreater: tree.OpLess, tree.OpGreaterOrEqual: tree.OpLessOrEqual,
}

// timesWhere returns the times for which a comparison with a time of a period can be true.
func timesWhere(comparison tree.Op, with metric.Interval) metric.Interval {
	switch comparison {
	case tree.OpGreater:
		return metric.Interval{From: with.From + 1, To: metric.AllTime.To}
	case tree.OpGreaterOrEqual:
		return metric.Interval{From: with.From, To: metric.AllTime.To}
	case tree.OpLess:
		return metric.Interval{From: metric.AllTime.From, To: with.To - 1}
	case tree.OpLessOrEqual:
		return metric.Interval{From: metric.AllTime.From, To: with.To}
	default:
		return with
	}
}

// requirements splits conditions of a plan at AND and BETWEEN.
func requirements(conditions ...*tree.Bound) (all []*tree.Bound) {
	for _, c := range conditions {
		switch c.Op {
		case tree.OpAnd:
			all = append(all, requirements(c.Args...)...)
		case tree.OpBetween:
			lower, upper := tree.OpGreaterOrEqual, tree.OpLessOrEqual
			if c.ExcludesLower {
				lower = tree.OpGreater
			}
			if c.ExcludesUpper {
				upper = tree.OpLess
			}
			all = append(all, tree.NewComparison(c.Input, lower, c.Lower), tree.NewComparison(c.Input, upper, c.Upper))
		default:
			all = append(all, c)
		}
	}
	return all
}

// satisfying returns the samples of target for which a condition can be true. Unless that is all of them, it is also
// not true for the NULLs that an outer join puts in place of a missing sample.
func (p *planner) satisfying(target *reference, in row, condition *tree.Bound) (s Selection) {
	operands := condition.Args
	switch kind := condition.Op; kind {
	case tree.OpAnd, tree.OpBetween:
		s = Everything
		for _, required := range requirements(condition) {
			s = s.and(p.satisfying(target, in, required))
		}
	case tree.OpOr:
		for _, alternative := range operands {
			s = s.or(p.satisfying(target, in, alternative))
		}
	case tree.OpIn:
		for _, value := range operands[1:] {
			s = s.or(target.comparing(p.estimate(in, operands[0]), tree.OpEqual, p.estimate(in, value)))
		}
	case tree.OpCall:
		tag, text := p.estimate(in, condition.Arg(0)), p.estimate(in, condition.Arg(1))
		return target.matching(tag, condition.Name, text.constant.Text())
	default:
		x, y := p.estimate(in, condition.Left), p.estimate(in, condition.Right)
		return target.comparing(x, kind, y).and(target.comparing(y, mirrored[kind], x))
	}
	return s
}

// comparing returns the samples for which a comparison of x with y can be true.
func (f *reference) comparing(x estimate, comparison tree.Op, y estimate) Selection {
	y = y.asTime(x.unit)
	switch {
	case x.of != f || x.sealed || y.of == f || mirrored[comparison] == "":
		return Everything
	case x.Tag != "" && comparison == tree.OpEqual:
		return tagEqualTo(x.Tag, y)
	case x.unit == 0 || x.unit != y.unit:
		return Everything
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
func tagEqualTo(key string, y estimate) Selection {
	s := Everything
	switch text := y.constant.Text(); {
	case y.Tag != "":
		for _, m := range y.of.tags {
			if m.Key == y.Tag {
				m.Key = key
				s.tags = append(s.tags, m)
			}
		}
	case !y.constant.IsText() || len(text) > matchedBytesMax || strings.ContainsFunc(text, unicode.IsControl):
	case text == "": // no tag is empty
		return Selection{}
	default:
		s.tags = []wire.Match{{Key: key, Values: []string{text}}}
	}
	return s
}

// likePatterns has LIKE and the functions to which DuckDB simplifies it. $ is their second argument.
var likePatterns = map[string]string{"~~": "$", "prefix": "$%", "suffix": "%$", "contains": "%$%"}

var likeWildcards = strings.NewReplacer("%", ".*", "_", ".")

// matching returns the samples for which a function of x and a string can be true.
func (f *reference) matching(x estimate, function, text string) Selection {
	like := strings.Replace(likePatterns[function], "$", text, 1)
	if x.of != f || x.sealed || x.Tag == "" || like == "" || len(like) > patternBytesMax {
		return Everything
	}
	pattern := likeWildcards.Replace(regexp.QuoteMeta(like))
	return Selection{periods: Everything.periods, tags: []wire.Match{{Key: x.Tag, Pattern: pattern}}}
}
