package span

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// blockDays is how many consecutive days one node scans. Ordered reads need a call for each run of such blocks.
	blockDays = 4
	// nodesTriedMax bounds the nodes that are asked for one piece.
	nodesTriedMax = 3
	// piecesMax bounds the pieces that one read has in flight, and so the results that wait to be merged.
	piecesMax = 8
)

// piece is the days that one call reads.
type piece struct {
	view  archive.View
	nodes []cluster.NodeID // in the order in which they are tried
}

// order says how the days of a view may be divided.
type order uint8

const (
	anyOrder    order = iota // a piece has all days of a node
	consecutive              // a piece has no day of another one between its days, and pieces ascend
)

// divide assigns the days of a view to nodes.
func (a *attempt) divide(view archive.View, how order) (pieces []piece) {
	var nodes []cluster.NodeID
	for i, v := range view.Versions {
		if i == 0 || blockOf(v.Day) != blockOf(view.Versions[i-1].Day) {
			nodes = a.rank(blockOf(v.Day))
		}
		first := 0
		if how == consecutive {
			first = max(0, len(pieces)-1)
		}
		k := slices.IndexFunc(pieces[first:], func(p piece) bool { return p.nodes[0] == nodes[0] })
		if k < 0 {
			k = len(pieces) - first
			pieces = append(pieces, piece{view: archive.View{URL: view.URL, Hidden: view.Hidden}, nodes: nodes})
		}
		p := &pieces[first+k]
		p.view.Versions = append(p.view.Versions, v)
	}
	return pieces
}

func blockOf(day archive.Day) uint32 { return uint32(day) / blockDays }

// rank returns the nodes for a block by rendezvous hashing, unreachable ones last.
func (a *attempt) rank(block uint32) []cluster.NodeID {
	nodes := slices.Clone(a.View.NodeIDs())
	weights := make(map[cluster.NodeID]uint64, len(nodes))
	for _, node := range nodes {
		if !a.Leader.Silent(node) {
			sum := sha256.Sum256(binary.BigEndian.AppendUint32([]byte(node.String()), block))
			weights[node] = binary.BigEndian.Uint64(sum[:])
		}
	}
	slices.SortStableFunc(nodes, func(x, y cluster.NodeID) int { return cmp.Compare(weights[y], weights[x]) })
	return nodes[:min(len(nodes), nodesTriedMax)]
}

// scanCall reads a view on a node.
type scanCall[T any] func(context.Context, outbound.ArchiveQuerier, archive.View) (T, error)

// scan reads pieces in parallel, and passes their results to take in the same order.
func scan[T any](ctx context.Context, a *attempt, pieces []piece, call scanCall[T], take func(T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for wave := range slices.Chunk(pieces, piecesMax) {
		results := make([]T, len(wave))
		var first sync.Once
		var failure error
		var wg sync.WaitGroup
		for i := range wave {
			wg.Go(func() {
				var err error
				results[i], err = scanPiece(ctx, a.Peers, wave[i], call)
				if err != nil {
					first.Do(func() { failure = err })
					cancel(err)
				}
			})
		}
		wg.Wait()
		if failure != nil {
			return failure
		}
		for _, result := range results {
			if err := take(result); err != nil {
				return err
			}
		}
	}
	return nil
}

// scanPiece fails over from node to node. An error about the archive is more telling than one about a node.
func scanPiece[T any](ctx context.Context, peers outbound.Peers, p piece, call scanCall[T]) (result T, err error) {
	var failure error
	for _, node := range p.nodes {
		result, err = call(ctx, peers.At(node), p.view)
		if err == nil {
			return result, nil
		}
		if !canFailOver(err) && ctx.Err() == nil {
			return result, err
		}
		if failure == nil || isAboutNode(failure) {
			failure = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return result, fmt.Errorf("read archived days from %v on: %w", p.view.Versions[0].Day, failure)
}

// canFailOver reports whether another node may do better: it may have the objects in its cache, or reach the store.
func canFailOver(err error) bool {
	switch fault.KindOf(err) {
	case fault.Unavailable, fault.Corrupt, fault.Internal, fault.Canceled, fault.DiskFull:
		return true
	default:
		return false
	}
}

func isAboutNode(err error) bool {
	return fault.From(err).Code() == "node_unreachable" || fault.KindOf(err) == fault.Canceled
}
