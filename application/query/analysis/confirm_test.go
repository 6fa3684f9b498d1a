package analysis_test

import (
	"context"
	"io"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fences"
)

func TestEachStatementOfAConnectionConfirmsOnce(t *testing.T) {
	var counter fences.Counter
	s := analysis.New(reader{}, nil, engine(func(ctx context.Context, _ outbound.TableSource, _ io.Writer) error {
		counter.Read(ctx)
		counter.Read(ctx)
		return nil
	}))
	connection := confirmed.Begin(t.Context())
	for range 2 {
		_, err := s.RunStatement(connection, inbound.StatementRequest{}, io.Discard)
		if got := counter.Take(); err != nil || got != 1 {
			t.Errorf("%d confirmations and the error %v, want 1", got, err)
		}
	}
}
