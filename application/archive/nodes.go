package archive

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// liveWithin is how recent the last report of a live node is.
const liveWithin = 10 * time.Second

// LiveNodes implements Nodes on the meta group's leader.
type LiveNodes struct {
	Self  cluster.NodeID
	Peers outbound.Peers
}

// ReadManifest implements Nodes.
func (l LiveNodes) ReadManifest(ctx context.Context, url string, v archive.Version) error {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	reports, err := l.Peers.At(l.Self).Reports(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, len(reports))
	var calls sync.WaitGroup
	for i, r := range reports {
		if r.Age > liveWithin {
			continue
		}
		calls.Go(func() {
			if err := l.Peers.At(r.Node).ReadManifest(ctx, url, v); err != nil {
				errs[i] = fault.Newf(fault.Unavailable, "archive_not_shared",
					"node %s cannot read the archive, so the shards keep %s: %s",
					r.Node, v.Day, fault.From(err).Message())
			}
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}
