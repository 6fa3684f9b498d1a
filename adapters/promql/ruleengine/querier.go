package ruleengine

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// queryMax is the timeout of a query. The evaluator's timeout for a rule is shorter.
const queryMax = 30 * time.Second

// Querier evaluates PromQL expressions. It is safe for concurrent use.
type Querier interface {
	// Vector evaluates an instant query. A scalar is returned as a vector with one series.
	Vector(ctx context.Context, expression string, at time.Time) (prom.Vector, error)
	// Matrix evaluates a range query. The result is valid until use returns.
	Matrix(
		ctx context.Context, expression string, from, to time.Time, step time.Duration, use func(prom.Matrix) error,
	) error
}

// trackedQuerier implements Querier. It does not track range queries, because a backfill tracks its slices.
type trackedQuerier struct {
	*promql.Engine
	running inbound.Running
	lastID  atomic.Int64
}

// NewQuerier returns a querier whose instant queries are listed with those of clients, and can be ended like them.
func NewQuerier(engine *promql.Engine, tracker inbound.Running) Querier {
	return &trackedQuerier{Engine: engine, running: tracker}
}

func (q *trackedQuerier) Vector(ctx context.Context, expression string, at time.Time) (prom.Vector, error) {
	ctx, done := q.running.Watch(ctx, queryMax, running.Query{
		ID: "rule-" + strconv.FormatInt(q.lastID.Add(1), 10), Route: "rule", Span: at.Format(time.RFC3339),
		Text: strings.ToValidUTF8(expression[:min(len(expression), running.TextBytesMax)], ""),
	})
	var result prom.Vector
	var samplesRead int64
	err := panics.Catch(func() (err error) { // or the query would be listed forever
		result, samplesRead, err = q.Engine.Vector(ctx, expression, at)
		return err
	})
	return result, done(samplesRead, err)
}
