package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.Separations = (*Separations)(nil)

// Separations rejects callers who may not both read and write all series.
type Separations struct{ Next inbound.Separations }

// Separations implements inbound.Separations.
func (s *Separations) Separations(ctx context.Context) ([]sender.Entry, error) {
	return guard(ctx, s.Next.Separations)
}

// RemoveSeparation implements inbound.Separations.
func (s *Separations) RemoveSeparation(ctx context.Context, id string) error {
	return guardErr(ctx, func() error { return s.Next.RemoveSeparation(ctx, id) })
}
