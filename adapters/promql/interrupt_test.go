package promql

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// lateContext has an error without being done, so the engine misses it, like one that arises after its last check.
type lateContext struct{ err error }

func (lateContext) Deadline() (time.Time, bool) { return time.Time{}, false }
func (lateContext) Done() <-chan struct{}       { return nil }
func (lateContext) Value(any) any               { return nil }
func (c lateContext) Err() error                { return c.err }

func TestRangeFunctionsEndWithinASeries(t *testing.T) {
	engine := New(nil, Options{}).engine
	empty := &storage.MockQueryable{MockQuerier: storage.NoopQuerier()}
	f := func(text string, ended error, want fault.Kind) {
		t.Helper()
		query, err := engine.NewInstantQuery(t.Context(), empty, nil, text, time.Unix(1e6, 0))
		if err != nil {
			t.Fatal(err)
		}
		defer query.Close()
		statement, _ := query.Statement().(*parser.EvalStmt)
		err = execInterruptibly(lateContext{ended}, query, statement.Expr).Err
		if err == nil || fault.KindOf(classify(err)) != want {
			t.Errorf("%s: %v, want an error of kind %v", text, err, want)
		}
	}
	f("max_over_time(quantile_over_time(0.5, vector(time())[10m:1s])[5s:1s])", context.DeadlineExceeded, fault.Timeout)
	f("1 + rate((vector(time())[10m:1s] @ 1000))", context.Canceled, fault.Canceled)
	for key := range callContexts.Range {
		t.Errorf("the context of %v is kept after its query", key)
	}
}
