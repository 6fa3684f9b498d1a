package dialect_test

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/raftmetrics/raftmetrics/adapters/format/dialect"
)

func TestInfoAcceptsAnEmptySelector(t *testing.T) {
	p := dialect.NewParser(parser.Options{EnableExperimentalFunctions: true})
	for text, isValid := range map[string]bool{
		`info(up, {})`: true, `info(up, {}) + rate(up)`: false, `info(up, a)`: false, `{}`: false,
	} {
		if _, err := p.ParseExpr(text); (err == nil) != isValid {
			t.Errorf("%s: %v", text, err)
		}
	}
}
