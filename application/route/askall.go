package route

import (
	"context"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// resultMax bounds the wait for a node's answer to AskAll.
const resultMax = 2 * time.Second

// AskAll asks all nodes at the same time and returns their answers, in no order. missing has the nodes that failed, with the
// reasons.
func AskAll[T any](
	ctx context.Context, peers outbound.Peers, nodes []cluster.NodeID, ask func(context.Context, outbound.Node) (T, error),
) (results []T, missing map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, resultMax)
	defer cancel()
	var (
		mu     sync.Mutex
		asking sync.WaitGroup
	)
	missing = map[string]string{}
	for _, node := range nodes {
		asking.Go(func() {
			result, err := ask(ctx, peers.At(node))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				missing[node.String()] = fault.From(err).Message()
				return
			}
			results = append(results, result)
		})
	}
	asking.Wait()
	return results, missing
}
