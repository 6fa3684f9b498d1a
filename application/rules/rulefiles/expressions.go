package rulefiles

import (
	"context"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// checkTimeout bounds the check of all expressions of one request. Those that it does not reach are accepted.
const checkTimeout = 3 * time.Second

// ExpressionChecker compares expressions with the stored samples.
type ExpressionChecker interface {
	// CheckExpression returns an error if the samples show a mistake in an expression, and nil if they cannot be read.
	CheckExpression(ctx context.Context, expression string) error
}

// checkExpressions checks the expressions that a file has after a change, and did not have before it. The others must
// not keep anyone from saving the file. The time for it is at most half of what is left to ctx.
func (s *Service) checkExpressions(ctx context.Context, name string, before []byte, after []rule.Group) error {
	timeout := checkTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	accepted := s.expressionsOf(name, before)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, g := range after {
		for _, r := range g.Rules {
			expression := strings.TrimSpace(r.Expression)
			if accepted[expression] || ctx.Err() != nil {
				continue
			}
			if err := s.checker.CheckExpression(ctx, expression); err != nil {
				return fault.Wrap(err, fault.Invalid, "invalid_rules", "group "+fault.Quote(g.Name)+
					", rule "+fault.Quote(r.Alert+r.Record)+": "+fault.From(err).Message())
			}
			accepted[expression] = true
		}
	}
	return nil
}

func (s *Service) expressionsOf(name string, content []byte) map[string]bool {
	expressions := map[string]bool{}
	for _, g := range s.groupsOf(name, content) {
		for _, r := range g.Rules {
			expressions[strings.TrimSpace(r.Expression)] = true
		}
	}
	return expressions
}

// groupsOf returns the groups of a file, and none if it does not exist or cannot be parsed.
func (s *Service) groupsOf(name string, content []byte) []rule.Group {
	if content == nil {
		return nil
	}
	groups, _ := s.parser.Parse(rule.FileOfAPI(name), content) // The loader reports such a file.
	return groups
}
