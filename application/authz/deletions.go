package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.Deletions = (*Deletions)(nil)

// Deletions lets only unrestricted callers delete.
type Deletions struct{ next inbound.Deletions }

// NewDeletions returns deletions that guard next.
func NewDeletions(next inbound.Deletions) *Deletions { return &Deletions{next: next} }

// Delete implements inbound.Deletions.
func (g *Deletions) Delete(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	return guard(ctx, func(ctx context.Context) (inbound.DeleteReply, error) { return g.next.Delete(ctx, d) })
}

// Preview implements inbound.Deletions. It only reads, which Reader restricts.
func (g *Deletions) Preview(ctx context.Context, d inbound.SeriesDeletion) ([]inbound.DeletionPreview, error) {
	if _, err := inbound.PermissionOf(ctx); err != nil {
		return nil, err
	}
	return g.next.Preview(ctx, d)
}
