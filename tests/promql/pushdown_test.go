package promql

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/promqltest"
	"github.com/prometheus/prometheus/storage"

	adapter "github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memory"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// pushdownEngine pushes a part of each query down to the nodes with the samples, as a node's engine does.
type pushdownEngine struct {
	*promql.Engine
	pushed, rejected int
}

// Pushdown implements inbound.Queries. Each shard is another node.
func (s *store) Pushdown(ctx context.Context, req inbound.PushdownRequest) (rangefunc.Result, error) {
	b := rangefunc.NewBuilder(req.Query)
	for _, id := range s.shards.All() {
		response, err := s.data.Pushdown(ctx, []shard.ID{id}, req.Query)
		if err != nil {
			return nil, err
		}
		b.Merge(response)
	}
	return b.Result(), nil
}

// over returns the storage that queries over q read, and the store behind it, if it is one of this package.
func (e *pushdownEngine) over(q storage.Queryable) (storage.Queryable, bool) {
	s, ok := q.(*store)
	if !ok {
		return q, false
	}
	return adapter.New(pushdownCounter{e, s}, adapter.Options{}).Queryable(), true
}

// pushdownCounter counts the pushdowns that it computes.
type pushdownCounter struct {
	engine *pushdownEngine
	*store
}

func (s pushdownCounter) Pushdown(ctx context.Context, req inbound.PushdownRequest) (rangefunc.Result, error) {
	response, err := s.store.Pushdown(ctx, req)
	for i := range response {
		if response[i].Rejected {
			s.engine.rejected++
		} else {
			s.engine.pushed++
		}
	}
	return response, err
}

// restoresName matches queries that read a name which a function has dropped. That needs the delayed removal of names,
// which Prometheus' test scripts enable, but neither a node nor a default Prometheus does.
var restoresName = regexp.MustCompile(`^label_(replace|join)\(.*rate\(.*"__name__"|^sum by \(__name__\) .* or `)

// replace has parts of a query computed by the store.
func replace(ctx context.Context, from storage.Queryable, query promql.Query) error {
	statement, ok := query.Statement().(*parser.EvalStmt)
	if !ok {
		return errors.New("the query evaluates nothing")
	}
	if restoresName.MatchString(query.String()) {
		return nil
	}
	return adapter.Pushdown(ctx, from, statement)
}

// NewInstantQuery implements promqltest's engine.
func (e *pushdownEngine) NewInstantQuery(
	ctx context.Context, q storage.Queryable, opts promql.QueryOpts, text string, at time.Time,
) (promql.Query, error) {
	from, ok := e.over(q)
	query, err := e.Engine.NewInstantQuery(ctx, from, opts, text, at)
	if err == nil && ok {
		err = replace(ctx, from, query)
	}
	return query, err
}

// NewRangeQuery implements promqltest's engine.
func (e *pushdownEngine) NewRangeQuery(
	ctx context.Context, q storage.Queryable, opts promql.QueryOpts, text string, start, end time.Time,
	step time.Duration,
) (promql.Query, error) {
	from, ok := e.over(q)
	query, err := e.Engine.NewRangeQuery(ctx, from, opts, text, start, end, step)
	if err == nil && ok {
		err = replace(ctx, from, query)
	}
	return query, err
}

// recentOnly is a store whose archive, which has all before 1971, is down.
type recentOnly struct{ *store }

func (s recentOnly) ListSeries(ctx context.Context, req inbound.ListRequest) (inbound.Listed, error) {
	if from, _ := req.Listing.Times(); from.Time().Year() < 1971 {
		return inbound.Listed{}, errors.New("the archive is down")
	}
	return s.store.ListSeries(ctx, req)
}

func TestSelectorsWithoutNamesSpareTheArchive(t *testing.T) {
	t.Parallel()
	s := open(t, memory.New(memory.Options{}), func() error { return nil })
	for _, text := range []string{`{job="a"}`, `sum(rate({__name__=~"a.*"}[5m]))`} {
		_, _, err := adapter.New(recentOnly{s}, adapter.Options{}).Vector(t.Context(), text, time.Unix(1e9, 0))
		if err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestBuiltinsPushed is TestBuiltins with aggregations computed by package rangefunc where it can.
func TestBuiltinsPushed(t *testing.T) {
	t.Parallel()
	engine := &pushdownEngine{Engine: promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery)}
	promqltest.RunBuiltinTestsWithStorage(t, engine, newStore)
	t.Logf("%d aggregations were computed next to the samples, %d rejected", engine.pushed, engine.rejected)
	if engine.pushed < 200 {
		t.Errorf("only %d aggregations were computed next to the samples", engine.pushed)
	}
}
