package archive

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// liveWithin is how recent the last report of a live node is.
const liveWithin = 10 * time.Second

// LiveNodes implements Nodes.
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
	var live []cluster.NodeID
	for _, r := range reports {
		if r.Age <= liveWithin {
			live = append(live, r.Node)
		}
	}
	return l.ReadManifestOn(ctx, live, url, v)
}

// ReadManifestOn implements Nodes.
func (l LiveNodes) ReadManifestOn(ctx context.Context, nodes []cluster.NodeID, url string, v archive.Version) error {
	ctx, cancel := context.WithTimeout(ctx, readMax)
	defer cancel()
	errs := make([]error, len(nodes))
	var calls panics.Group
	for i, node := range nodes {
		calls.Go(func() {
			err := l.Peers.At(node).ReadManifest(ctx, url, v)
			if err == nil {
				return
			}
			cause := outbound.FaultOf(err).Message()
			if isDamage(err) {
				cause = "it does not see an object that another node sees"
			}
			errs[i] = fault.Newf(fault.Unavailable, "archive_not_shared",
				"node %s cannot read %s: %s; every node needs the same mount or bucket, and access to it; "+
					"raftmetrics archive set chooses another store", node, url, cause)
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}
