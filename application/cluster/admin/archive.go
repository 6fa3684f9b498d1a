package admin

import (
	"context"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// State returns the newest state that this node knows.
func (d *Documents) State() *cluster.State { return d.service.View.State() }

// ChangeArchive changes the state of the archive, and returns once this node knows the result.
func (d *Documents) ChangeArchive(ctx context.Context, c archive.Change) error {
	return d.change(ctx, meta.Command{Archive: &c})
}
