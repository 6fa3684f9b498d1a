package outbound

import (
	"context"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// ShardStatuses calls nodes concurrently, and returns the status of the replicas on those that respond before ctx ends.
func ShardStatuses(ctx context.Context, peers Peers, nodes []cluster.NodeID) map[cluster.NodeID][]ShardStatus {
	statuses := map[cluster.NodeID][]ShardStatus{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, node := range nodes {
		calls.Go(func() {
			if shards, err := peers.At(node).Shards(ctx); err == nil {
				mu.Lock()
				defer mu.Unlock()
				statuses[node] = shards
			}
		})
	}
	calls.Wait()
	return statuses
}
