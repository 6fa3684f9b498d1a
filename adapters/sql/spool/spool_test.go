package spool_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/spool"
	"github.com/raftmetrics/raftmetrics/application/query/analysis"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const result = "abcdefghijklmnopqrstuvwxyz"

// rig has statements that write result byte by byte.
type rig struct {
	statements inbound.Statements
	held       atomic.Int64
}

func newRig(t *testing.T, bytesMax int64) *rig {
	t.Helper()
	r := &rig{}
	options := spool.Options{Slots: analysis.RunningMax, BytesMax: bytesMax, Account: r}
	r.statements = spool.New(analysis.New(nil, nil, r), options)
	t.Cleanup(func() {
		if held := r.held.Load(); held != 0 {
			t.Errorf("ended statements hold %d bytes", held)
		}
	})
	return r
}

func (r *rig) Take(size int64) error {
	r.held.Add(size)
	return nil
}

func (*rig) RunStatement(_ context.Context, _ statement.Statement, _ outbound.TableSource, to io.Writer) error {
	_, err := io.CopyBuffer(to, io.LimitReader(bytes.NewBufferString(result), 99), make([]byte, 1))
	return err
}

// start returns the unread result of a statement.
func (r *rig) start(ctx context.Context) io.Reader {
	from, to := io.Pipe()
	go func() {
		_, err := r.statements.RunStatement(ctx, inbound.StatementRequest{}, to)
		to.CloseWithError(err)
	}()
	synctest.Wait()
	return from
}

func expect(t *testing.T, from io.Reader, want error) {
	t.Helper()
	if got, err := io.ReadAll(from); !errors.Is(err, want) || (err == nil && string(got) != result) {
		t.Errorf("read %q, %v; want the error %v", got, err, want)
	}
}

func TestStalledClientsHoldNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1000)
		ctx, cancel := context.WithCancel(t.Context())
		first, second := r.start(t.Context()), r.start(ctx)
		expect(t, r.start(t.Context()), nil)
		expect(t, first, nil)
		cancel()
		expect(t, second, context.Canceled)
	})
}

func TestFullSpoolYieldsOnlyToWaitingStatements(t *testing.T) {
	for _, bytesMax := range []int64{0, 20} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, bytesMax)
			first := r.start(t.Context())
			time.Sleep(time.Minute)
			expect(t, first, nil)

			first = r.start(t.Context())
			time.Sleep(time.Second)
			second := r.start(t.Context())
			expect(t, r.start(t.Context()), nil)
			expect(t, first, spool.ErrSlowClient)
			expect(t, second, nil)
		})
	}
}

func TestErrorOfClientEndsStatement(t *testing.T) {
	for _, bytesMax := range []int64{0, 1000} {
		from, to := io.Pipe()
		from.CloseWithError(io.ErrShortWrite)
		err := newRig(t, bytesMax).statements.WriteSamples(t.Context(), statement.Samples{}, statement.Parquet, to)
		if !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("%v, want the error of the client", err)
		}
	}
}
