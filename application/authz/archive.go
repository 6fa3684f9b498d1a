package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Archive guards inbound.Archive as Administration guards its ports.
type Archive struct{ Next inbound.Archive }

// Status implements inbound.Archive.
func (a Archive) Status(ctx context.Context) (inbound.ArchiveStatus, error) {
	return guard(ctx, a.Next.Status)
}

// Set implements inbound.Archive.
func (a Archive) Set(ctx context.Context, req inbound.ArchiveRequest) (inbound.ArchiveStatus, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveStatus, error) { return a.Next.Set(ctx, req) })
}

// Verify implements inbound.Archive.
func (a Archive) Verify(ctx context.Context, from archive.Day) (inbound.ArchiveVerification, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveVerification, error) {
		return a.Next.Verify(ctx, from)
	})
}

// Adopt implements inbound.Archive.
func (a Archive) Adopt(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveOutcome, error) { return a.Next.Adopt(ctx, c) })
}

// Forget implements inbound.Archive.
func (a Archive) Forget(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveOutcome, error) { return a.Next.Forget(ctx, c) })
}

// Detach implements inbound.Archive.
func (a Archive) Detach(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveOutcome, error) { return a.Next.Detach(ctx, c) })
}

// Reopen implements inbound.Archive.
func (a Archive) Reopen(ctx context.Context, c inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return guard(ctx, func(ctx context.Context) (inbound.ArchiveOutcome, error) { return a.Next.Reopen(ctx, c) })
}
