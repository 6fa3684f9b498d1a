package main

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// A node reuses the results of repeated PromQL queries, and has no option against that. So a measurement of computing
// varies its queries, and checks that nothing was reused.

var lastVariant atomic.Int64

// variantOf returns a request that has the result of path, and that no system has seen: each selector of its PromQL
// gets a new matcher that excludes no series.
func variantOf(path string) (string, error) {
	target, err := url.Parse(path)
	if err != nil || !target.Query().Has("query") {
		return path, err
	}
	parameters := target.Query()
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(parameters.Get("query"))
	if err != nil {
		return "", err
	}
	matcher := labels.MustNewMatcher(labels.MatchNotEqual, "variant", strconv.FormatInt(lastVariant.Add(1), 10))
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		if selector, is := n.(*parser.VectorSelector); is {
			selector.LabelMatchers = append(selector.LabelMatchers, matcher)
		}
		return nil
	})
	parameters.Set("query", expr.String())
	return target.Path + "?" + parameters.Encode(), nil
}

// asNew returns path the first time, and then variants. VictoriaMetrics needs none, since path must have nocache=1.
func (s *system) asNew(path string) (string, error) {
	if _, isKnown := s.requested.LoadOrStore(path, true); !isKnown || s.peer {
		return path, nil
	}
	return variantOf(path)
}

// withoutReuse calls measure, and fails if a node has reused a result meanwhile.
func (s *system) withoutReuse(ctx context.Context, measure func() error) error {
	before, err := s.reused(ctx)
	if err != nil {
		return err
	}
	if err := measure(); err != nil {
		return err
	}
	after, err := s.reused(ctx)
	if err == nil && after > before {
		return errors.New("a query that should be computed has reused an earlier result")
	}
	return err
}

func (s *system) reused(ctx context.Context) (total float64, err error) {
	for _, url := range s.urls {
		client := node.NewClient(url, 1)
		count, err := client.Reused(ctx)
		client.Close()
		if err != nil {
			return 0, err
		}
		total += count
	}
	return total, nil
}
