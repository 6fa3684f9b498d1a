package route

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// resultMax bounds the wait for a node's response in Broadcast.
const resultMax = 2 * time.Second

// Broadcast calls all nodes concurrently and returns their results, in no particular order. missing maps the nodes that
// failed to the reasons.
func Broadcast[T any](
	ctx context.Context, peers outbound.Peers, nodes []cluster.NodeID,
	call func(context.Context, outbound.Node) (T, error),
) (results []T, missing map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, resultMax)
	defer cancel()
	var (
		mu    sync.Mutex
		calls sync.WaitGroup
	)
	missing = map[string]string{}
	for _, node := range nodes {
		calls.Go(func() {
			result, err := call(ctx, peers.At(node))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				results = append(results, result)
			case outbound.FaultOf(err).Code() == outbound.CodeTimeout: // its advice is for clients that set deadlines
				missing[node.String()] = "it did not respond in time"
			default:
				missing[node.String()] = fault.From(err).Message()
			}
		})
	}
	calls.Wait()
	return results, missing
}
