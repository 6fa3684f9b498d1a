package join

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// GuardReads returns a reader that fails with Err.
func (r *Rivals) GuardReads(next outbound.Reader) outbound.Reader {
	return guardedReader{next: next, rivals: r}
}

type guardedReader struct {
	next   outbound.Reader
	rivals *Rivals
}

// Read implements outbound.Reader.
func (g guardedReader) Read(ctx context.Context, target reads.Target, op reads.Op) (reads.Result, error) {
	if err := g.rivals.Err(); err != nil {
		return nil, err
	}
	return g.next.Read(ctx, target, op)
}

// GuardWrites returns a writer whose admission of clients' writes fails with Err. The node keeps its own alert state.
func (r *Rivals) GuardWrites(next outbound.ShardWriter) outbound.ShardWriter {
	return guardedWriter{ShardWriter: next, rivals: r}
}

type guardedWriter struct {
	outbound.ShardWriter

	rivals *Rivals
}

// Admit implements outbound.ShardWriter.
func (g guardedWriter) Admit(ctx context.Context, bytes int) error {
	if err := g.rivals.Err(); err != nil {
		return err
	}
	return g.ShardWriter.Admit(ctx, bytes)
}

// GuardVerification returns a storage whose Verify fails with Err, since a lone replica is always equal to itself.
func (r *Rivals) GuardVerification(next inbound.Storage) inbound.Storage {
	return guardedStorage{Storage: next, rivals: r}
}

type guardedStorage struct {
	inbound.Storage

	rivals *Rivals
}

// Verify implements inbound.Storage.
func (g guardedStorage) Verify(ctx context.Context) (inbound.Verification, error) {
	if err := g.rivals.Err(); err != nil {
		return inbound.Verification{}, err
	}
	return g.Storage.Verify(ctx)
}
