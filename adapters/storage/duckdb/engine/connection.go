package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// interruptInterval is the time between two interrupts of a call whose context has ended. One is not enough: DuckDB
// forgets an interrupt that comes just before a statement starts.
const interruptInterval = 20 * time.Millisecond

// Conn is a connection. It is not safe for concurrent use.
type Conn struct {
	instance   *Instance
	conn       mapping.Connection
	statements statements
}

// ErrRejected is returned, together with the instance's fatal error, by calls that were not started because of it.
var ErrRejected = errors.New("the instance failed before")

func (i *Instance) rejection() error {
	if err := i.Fatal(); err != nil {
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return nil
}

// limitStreams bounds the rows that a Stream produces ahead of their use. The default is 10 MiB for each connection,
// and cannot be changed for the instance.
const limitStreams = "SET max_streaming_buffer_size = '1MB'"

// Connect opens a connection.
func (i *Instance) Connect() (*Conn, error) {
	if err := i.rejection(); err != nil {
		return nil, err
	}
	c := &Conn{instance: i}
	if mapping.Connect(i.db, &c.conn) == mapping.StateError {
		mapping.Disconnect(&c.conn)
		return nil, newError(mapping.ErrorTypeConnection, "no connection")
	}
	c.statements.init()
	var result mapping.Result
	defer mapping.DestroyResult(&result)
	if mapping.Query(c.conn, limitStreams, &result) == mapping.StateError {
		c.Close()
		return nil, i.recordFatal(newError(mapping.ResultErrorType(&result), mapping.ResultError(&result)))
	}
	return c, nil
}

// Close closes the connection. An open transaction is rolled back.
func (c *Conn) Close() {
	c.statements.clear()
	mapping.Disconnect(&c.conn)
}

// guard runs call and interrupts it when ctx is canceled. It then returns the error of ctx. A call that has
// returned is progress.
func (c *Conn) guard(ctx context.Context, call func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := c.instance.rejection(); err != nil {
		return err
	}
	returned, stopped := make(chan struct{}), make(chan struct{})
	release := context.AfterFunc(ctx, func() {
		defer close(stopped)
		ticker := time.NewTicker(interruptInterval)
		defer ticker.Stop()
		for {
			select {
			case <-returned:
				return
			default:
			}
			mapping.Interrupt(c.conn)
			select {
			case <-returned:
				return
			case <-ticker.C:
			}
		}
	})
	err := call()
	close(returned)
	if !release() {
		// A pending interrupt must not reach the connection's next statement.
		<-stopped
	}
	progress.Advance(ctx)
	if e := (*Error)(nil); errors.As(err, &e) && e.IsInterrupted() && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// Exec runs one statement that has no parameters and returns no rows.
func (c *Conn) Exec(ctx context.Context, sql string) error {
	return c.guard(ctx, func() error {
		if err := c.instance.admit(sql); err != nil {
			return err
		}
		var result mapping.Result
		defer mapping.DestroyResult(&result)
		if mapping.Query(c.conn, sql, &result) == mapping.StateError {
			return c.instance.recordFatal(newError(mapping.ResultErrorType(&result), mapping.ResultError(&result)))
		}
		return nil
	})
}

// Transact runs body in a transaction, and rolls back if it fails. The commit is not interrupted.
func (c *Conn) Transact(ctx context.Context, body func() error) error {
	return c.TransactAround(ctx, body, func(commit func() error) error { return commit() })
}

// TransactAround is Transact with the commit inside around, whose error it returns. If around does not call commit the
// transaction is rolled back.
func (c *Conn) TransactAround(ctx context.Context, body func() error, around func(commit func() error) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// An interrupted BEGIN can leave an aborted transaction open, which fails all later statements of the connection.
	uncancelled := context.WithoutCancel(ctx)
	if err := c.Exec(uncancelled, "BEGIN TRANSACTION"); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	committed := false
	err := body()
	if err == nil {
		err = around(func() error {
			committed = true
			if err := c.Exec(uncancelled, "COMMIT"); err != nil {
				return fmt.Errorf("commit: %w", err)
			}
			return nil
		})
	}
	if !committed {
		if rollback := c.Exec(uncancelled, "ROLLBACK"); rollback != nil {
			return errors.Join(err, fmt.Errorf("roll back: %w", rollback))
		}
	}
	return err
}
