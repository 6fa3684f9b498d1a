package promql

import (
	"errors"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// The label sender.StartLabel separates OpenTelemetry processes with equal resources. Its value may differ between two
// metrics of one process, so their rates would never match. DESIGN.md explains when they are summed over it.

// errSeparated ends an execution that matches rates, once it finds a series with sender.StartLabel.
var errSeparated = errors.New("the query reads separated senders")

// matchedRates returns the rates that an expression matches with each other, unless it needs them for each process.
func matchedRates(e parser.Expr) (rates []*parser.Expr) {
	parser.Inspect(e, func(n parser.Node, path []parser.Node) error {
		if b, ok := n.(*parser.BinaryExpr); ok && b.VectorMatching != nil {
			if found := ratesOfOperands(b); found != nil && !needsEachProcess(b, path) {
				rates = append(rates, found...)
			}
		}
		return nil
	})
	return rates
}

// needsEachProcess reports whether the expressions around a node would get a wrong result, or none, if the node summed
// over sender.StartLabel. path leads to the node.
func needsEachProcess(node parser.Node, path []parser.Node) bool {
	for _, outer := range slices.Backward(path) {
		switch outer := outer.(type) {
		case *parser.BinaryExpr:
			other := outer.LHS
			if parser.Node(other) == node {
				other = outer.RHS
			}
			matchesByStart := outer.VectorMatching != nil && !outer.VectorMatching.On && outer.Op != parser.LOR
			if matchesByStart && ratesOfOperands(outer) == nil && mayHaveStartLabel(other) {
				return true
			}
		case *parser.AggregateExpr:
			// The quotient of all processes lies among theirs, but their sum exceeds the largest one.
			if outer.Op != parser.SUM && !hasQuotient(outer.Expr) {
				return true
			}
		}
		if dropsStartLabel(outer) {
			return false
		}
		node = outer
	}
	return false
}

func dropsStartLabel(n parser.Node) bool {
	a, ok := n.(*parser.AggregateExpr)
	selecting := []parser.ItemType{parser.TOPK, parser.BOTTOMK, parser.LIMITK, parser.LIMIT_RATIO}
	return ok && !a.Without && !slices.Contains(selecting, a.Op)
}

func mayHaveStartLabel(e parser.Expr) (found bool) {
	parser.Inspect(e, func(n parser.Node, path []parser.Node) error {
		_, isSelector := n.(*parser.VectorSelector)
		found = found || (isSelector && !slices.ContainsFunc(path, dropsStartLabel))
		return nil
	})
	return found
}

// hasQuotient reports whether an expression divides or compares two vectors.
func hasQuotient(e parser.Expr) (found bool) {
	parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
		b, ok := n.(*parser.BinaryExpr)
		found = found || (ok && b.VectorMatching != nil && (b.Op == parser.DIV || b.Op.IsComparisonOperator()))
		return nil
	})
	return found
}

// ratesOf returns the rates that make up all vectors of an expression, or nil if it has another vector.
func ratesOf(at *parser.Expr) []*parser.Expr {
	if !isVector(*at) {
		return nil
	}
	switch e := (*at).(type) {
	case *parser.ParenExpr:
		return ratesOf(&e.Expr)
	case *parser.StepInvariantExpr:
		return ratesOf(&e.Expr)
	case *parser.UnaryExpr:
		return ratesOf(&e.Expr)
	case *parser.BinaryExpr:
		return ratesOfOperands(e)
	case *parser.AggregateExpr:
		if e.Op == parser.SUM && e.Without && ratesOf(&e.Expr) != nil {
			return []*parser.Expr{at}
		}
	case *parser.Call:
		if name := e.Func.Name; name == "rate" || name == "irate" || name == "increase" {
			return []*parser.Expr{at}
		}
		if i := slices.IndexFunc(e.Args, isVector); i >= 0 {
			return ratesOf(&e.Args[i])
		}
	}
	return nil
}

// ratesOfOperands is ratesOf for both sides of an operator. A single side is left alone: a rate that is divided by a
// level of the same process matches by its start time.
func ratesOfOperands(b *parser.BinaryExpr) []*parser.Expr {
	left, right := ratesOf(&b.LHS), ratesOf(&b.RHS)
	if b.VectorMatching != nil && (left == nil || right == nil) {
		return nil
	}
	return slices.Concat(left, right)
}

func isVector(e parser.Expr) bool { return e.Type() == parser.ValueTypeVector }

// sumOverStarts makes a result of ratesOf add up the series that differ only in sender.StartLabel.
func sumOverStarts(at *parser.Expr) {
	sum, ok := (*at).(*parser.AggregateExpr)
	if !ok {
		sum = &parser.AggregateExpr{Op: parser.SUM, Expr: *at, Without: true, PosRange: (*at).PositionRange()}
		*at = sum
	}
	if !slices.Contains(sum.Grouping, sender.StartLabel) {
		sum.Grouping = append(sum.Grouping, sender.StartLabel)
	}
}

func isStartTag(t metric.Tag) bool { return t.Key == sender.StartLabel }
