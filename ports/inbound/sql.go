package inbound

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// StatementRequest is an SQL statement to run. Every metric is a table.
type StatementRequest struct {
	Statement   statement.Statement
	Requirement consistency.Requirement
	// Warn is told why the result may not be what the statement means, before it is written. It may be nil.
	Warn func(warnings []string)
}

// Statements runs SQL statements.
type Statements interface {
	// RunStatement writes the result to `to`, and returns how many samples it read. After an error the result is
	// incomplete. A statement that is wrong, or not a single SELECT, returns Invalid (invalid_statement); one that
	// needs too much, Unprocessable (statement_too_large).
	RunStatement(ctx context.Context, req StatementRequest, to io.Writer) (samplesRead int64, err error)
	// WriteSamples writes samples that were read as a table, with the columns that statements see, series by series. It
	// omits values that are not finite.
	WriteSamples(ctx context.Context, found statement.Samples, format statement.Format, to io.Writer) error
}
