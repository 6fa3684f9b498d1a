// Package analysis serves SQL queries, in which every metric is a table.
//
// Service is the use case that clients call. An outbound.StatementEngine runs the statement and requests the tables
// that it names: as partial aggregates, as the result of PromQL, or page by page. The service reads them
// through inbound.Queries, so permissions and the limits on memory hold here as well.
package analysis

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ inbound.Statements = (*Service)(nil)

// RunningMax bounds the statements that run at once on a node, and so their memory. Further ones wait.
const RunningMax = 2

// ErrTimeout is the error of a statement that did not end in time.
var ErrTimeout = fault.New(fault.Timeout, "query_timeout",
	"the statement did not finish in time; read fewer samples, or allow it more time")

// Service runs statements. It is safe for concurrent use and owns no goroutine.
type Service struct {
	reader  inbound.Queries
	promQL  outbound.PromQLEvaluator
	engine  outbound.StatementEngine
	running chan struct{}
}

// New returns a service whose statements read from reader and promQL.
func New(reader inbound.Queries, promQL outbound.PromQLEvaluator, engine outbound.StatementEngine) *Service {
	return &Service{reader: reader, promQL: promQL, engine: engine, running: make(chan struct{}, RunningMax)}
}

// RunStatement implements inbound.Statements. It also returns the errors of reader, Timeout (query_timeout) and
// Canceled (query_canceled).
func (s *Service) RunStatement(
	ctx context.Context, req inbound.StatementRequest, to io.Writer,
) (samplesRead int64, err error) {
	t := &tables{reader: s.reader, promQL: s.promQL, need: req.Requirement, warn: req.Warn}
	err = s.run(confirmed.Begin(ctx), req.Statement, t, to)
	return t.samplesRead, t.explain(err)
}

// WriteSamples implements inbound.Statements, with the same errors as RunStatement.
func (s *Service) WriteSamples(
	ctx context.Context, found statement.Samples, format statement.Format, to io.Writer,
) error {
	text := "FROM samples"
	if found.IDs {
		text = fmt.Sprintf("SELECT * EXCLUDE (%[1]s), %[1]s FROM samples", metric.EventIDColumn)
	}
	everything, err := statement.New(text, format)
	if err != nil {
		return err
	}
	return s.run(ctx, everything, given(found), to)
}

// run runs a statement once a slot is free.
func (s *Service) run(ctx context.Context, text statement.Statement, source outbound.TableSource, to io.Writer) error {
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	case <-ctx.Done():
		return classify(ctx, fmt.Errorf("wait for other statements: %w", context.Cause(ctx)))
	}
	if err := s.engine.RunStatement(ctx, text, source, to); err != nil {
		return classify(ctx, err)
	}
	return nil
}

// classify returns err as a fault. When ctx has ended, that is why the statement failed.
func classify(ctx context.Context, err error) error {
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return ErrTimeout.WithCause(err)
	case ctx.Err() != nil:
		return fault.Wrap(err, fault.Canceled, "query_canceled", "the client canceled the query")
	}
	return fault.From(err)
}
