package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime/cgo"
	"slices"

	bindings "github.com/duckdb/duckdb-go-bindings"
	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// Stream is Query for results of any size: DuckDB produces rows as use consumes them, so the result is never in memory
// as a whole. An error may follow some rows. use must not use the connection.
func (c *Conn) Stream(ctx context.Context, text string, args []any, use func(DataChunk) error) error {
	args = slices.Clone(args)
	for i, arg := range args {
		if _, is := arg.(Classifier); is {
			handle := cgo.NewHandle(arg)
			defer handle.Delete()
			args[i] = int64(handle)
		}
	}
	err := c.stream(ctx, text, args, use)
	if err == nil {
		return nil
	}
	// A partially consumed query and its transaction hold the files open until the next statement runs.
	end := c.Exec(context.WithoutCancel(ctx), "SELECT 1")
	var failed *Error
	// the caller's transaction, which rolls back
	aborted := errors.As(end, &failed) && failed.class == mapping.ErrorTypeTransaction
	if end == nil || aborted || errors.Is(end, ErrRejected) {
		// A failed instance is closed, and its files with it.
		return err
	}
	return errors.Join(err, fmt.Errorf("end the query: %w", end))
}

func (c *Conn) stream(ctx context.Context, text string, args []any, use func(DataChunk) error) error {
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	// This function is deprecated, but DuckDB offers no replacement.
	err := c.execute(ctx, text, args, bindings.ExecutePreparedStreaming, &result)
	for more := true; more && err == nil; {
		more, err = c.next(ctx, &result, use)
	}
	return err
}

// next fetches the next data chunk.
func (c *Conn) next(ctx context.Context, result *mapping.Result, use func(DataChunk) error) (more bool, err error) {
	var chunk mapping.DataChunk
	err = c.guard(ctx, func() error {
		chunk = mapping.FetchChunk(*result)
		if chunk.Ptr != nil {
			return nil
		}
		if message := mapping.ResultError(result); message != "" {
			return c.instance.recordFatal(newError(mapping.ResultErrorType(result), message))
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
	rows := int(mapping.DataChunkGetSize(chunk))
	workload.Yield(rows)
	return true, use(DataChunk{chunk: chunk, rows: rows})
}
