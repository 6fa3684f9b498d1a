package promql

import (
	"context"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// CheckExpression evaluates each call of aggregate() in a rule's expression as of now, and returns the first error of
// kind Invalid. It ignores other errors, so that rules can be saved while samples cannot be read. The engine should
// have the purpose aggregate.ForSavingRule.
func (e *Engine) CheckExpression(ctx context.Context, text string) error {
	expression, err := e.parser.ParseExpr(text)
	if err != nil {
		return invalidQuery(err)
	}
	for _, call := range callsOf(expression, dialect.Aggregate) {
		if _, _, err := e.Vector(ctx, call.String(), e.options.Now()); fault.KindOf(err) == fault.Invalid {
			return err
		}
	}
	return nil
}
