package engine

import (
	"context"
	"errors"
	"fmt"

	bindings "github.com/duckdb/duckdb-go-bindings"
	"github.com/duckdb/duckdb-go/v2/mapping"
)

// Stream is Query for results of any size: DuckDB goes on reading while use takes the rows, so these are never in memory
// together. An error may come after some rows. use must not use the connection.
func (c *Conn) Stream(ctx context.Context, text string, args []any, use func(DataChunk) error) error {
	err := c.stream(ctx, text, args, use)
	if err == nil {
		return nil
	}
	// DuckDB ends a query whose rows were not all taken, and its transaction, which holds the files, with the next statement.
	end := c.Exec(context.WithoutCancel(ctx), "SELECT 1")
	var failed *Error
	aborted := errors.As(end, &failed) && failed.class == mapping.ErrorTypeTransaction // the caller's transaction, which rolls back
	if end == nil || aborted || errors.Is(end, ErrRejected) {                          // An instance that refuses is closed, and its files with it.
		return err
	}
	return errors.Join(err, fmt.Errorf("end the query: %w", end))
}

func (c *Conn) stream(ctx context.Context, text string, args []any, use func(DataChunk) error) error {
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	// DuckDB calls this function deprecated, and has no other for it.
	err := c.execute(ctx, text, args, bindings.ExecutePreparedStreaming, &result)
	for more := true; more && err == nil; {
		more, err = c.next(ctx, &result, use)
	}
	return err
}

// next has DuckDB read on to the next chunk.
func (c *Conn) next(ctx context.Context, result *mapping.Result, use func(DataChunk) error) (more bool, err error) {
	var chunk mapping.DataChunk
	err = c.guard(ctx, func() error {
		if chunk = mapping.FetchChunk(*result); chunk.Ptr != nil {
			return nil
		}
		if message := mapping.ResultError(result); message != "" {
			return c.instance.note(newError(mapping.ResultErrorType(result), message))
		}
		return nil
	})
	if chunk.Ptr == nil {
		return false, err
	}
	defer mapping.DestroyDataChunk(&chunk)
	if err != nil {
		return false, err
	}
	return true, use(DataChunk{chunk: chunk, rows: int(mapping.DataChunkGetSize(chunk))})
}
