package promql

import (
	"errors"
	"strings"
	"testing"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

func TestLongQueriesAreRejected(t *testing.T) {
	t.Parallel()
	engine := adapter.New(nil, adapter.Options{})
	text := `up{a="` + strings.Repeat("b", adapter.QueryBytesMax) + `"}`
	_, _, inSQL := engine.Evaluate(t.Context(), statement.PromQL{Text: text}, consistency.Requirement{}, nil)
	_, selected := engine.Selector(text)
	_, formatted := engine.Format(text)
	for _, err := range []error{inSQL, selected, formatted} {
		if !errors.Is(err, adapter.ErrQueryTooLong) {
			t.Errorf("%v, want %v", err, adapter.ErrQueryTooLong)
		}
	}
}
