package compare

import (
	"context"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

const (
	causeOwnJob = `it includes the series of self-monitoring; job!="` + promconfig.OwnJob + `" excludes them`
	causeTie    = "topk and bottomk choose any of the series whose values are equal"
	// ranksMax is a k above the number of series in a usual input.
	ranksMax = 100_000
)

// findCause returns a harmless reason why the results of an expression differ, or "". It tests each reason by
// evaluating the expression without it.
func (r *round) findCause(ctx context.Context, expression string) string {
	agrees := func(variant string) bool {
		theirs, errTheirs := r.evaluate(ctx, r.theirs, variant)
		ours, errOurs := r.evaluate(ctx, r.ours, variant)
		return errTheirs == nil && errOurs == nil && !slices.ContainsFunc(keysOf(theirs, ours), func(key string) bool {
			a, b := theirs[key], ours[key]
			return (a.isContinuous() || b.isContinuous()) && !agree(a, b, r.tolerance)
		})
	}
	parsed, err := parse(expression)
	if err != nil {
		return ""
	}
	if r.isOwnJob(promconfig.OwnJob) && r.ours.scrapes(promconfig.OwnJob) {
		parser.Inspect(parsed, excludeOwnJob)
		if agrees(parsed.String()) {
			return causeOwnJob
		}
	}
	ranked := parsed.String()
	parser.Inspect(parsed, keepAllRanks)
	if all := parsed.String(); all != ranked && agrees(all) {
		return causeTie
	}
	return ""
}

// excludeOwnJob restricts a selector, unless it names a job, from which absent takes its label.
func excludeOwnJob(node parser.Node, _ []parser.Node) error {
	namesJob := func(m *labels.Matcher) bool { return m.Name == model.JobLabel && m.Type == labels.MatchEqual }
	if s, is := node.(*parser.VectorSelector); is && !slices.ContainsFunc(s.LabelMatchers, namesJob) {
		s.LabelMatchers = append(s.LabelMatchers,
			labels.MustNewMatcher(labels.MatchNotEqual, model.JobLabel, promconfig.OwnJob))
	}
	return nil
}

// keepAllRanks makes a topk or bottomk with a constant k return its whole input.
func keepAllRanks(node parser.Node, _ []parser.Node) error {
	if a, is := node.(*parser.AggregateExpr); is && (a.Op == parser.TOPK || a.Op == parser.BOTTOMK) {
		if k, constant := a.Param.(*parser.NumberLiteral); constant {
			k.Val = ranksMax
		}
	}
	return nil
}
