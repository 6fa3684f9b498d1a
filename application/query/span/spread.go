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
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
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
	op    reads.Op
}

// order says how the days of a view may be divided.
type order uint8

const (
	anyOrder    order = iota // a piece has all days of a node
	consecutive              // a piece has no day of another one between its days, and pieces ascend
	monthly                  // as anyOrder, but a month that has monthly files is not divided
)

// divide assigns the days of a view to nodes.
func (a *attempt) divide(view archive.View, how order) (pieces []piece) {
	var nodes []cluster.NodeID
	var last archive.Day // that goes to nodes
	for i, v := range view.Versions {
		if i == 0 || v.Day > last {
			var block uint32
			block, last = blockOf(v.Day, view, how)
			nodes = a.rank(block)
		}
		first := 0
		if how == consecutive {
			first = max(0, len(pieces)-1)
		}
		k := slices.IndexFunc(pieces[first:], func(p piece) bool { return p.nodes[0] == nodes[0] })
		if k < 0 {
			k = len(pieces) - first
			empty := view
			empty.Versions = nil
			pieces = append(pieces, piece{view: empty, nodes: nodes})
		}
		p := &pieces[first+k]
		p.view.Versions = append(p.view.Versions, v)
	}
	return pieces
}

// blocks returns a piece for each block of a view, in order.
func (a *attempt) blocks(view archive.View) (pieces []piece) {
	for rest := view.Versions; len(rest) > 0; {
		block, n := uint32(rest[0].Day)/blockDays, 1
		for n < len(rest) && uint32(rest[n].Day)/blockDays == block {
			n++
		}
		view.Versions, rest = rest[:n:n], rest[n:]
		pieces = append(pieces, piece{view: view, nodes: a.rank(block)})
	}
	return pieces
}

// blockOf returns the block by which a day is assigned, and a day up to which the next ones have the same.
func blockOf(day archive.Day, view archive.View, how order) (block uint32, last archive.Day) {
	month := day.Month()
	if how == monthly &&
		slices.ContainsFunc(view.Months, func(m archive.Version) bool { return m.Day == month.First }) {
		return uint32(month.First) / blockDays, month.Last
	}
	return uint32(day) / blockDays, min(month.Last, day+archive.Day(blockDays-1-uint32(day)%blockDays))
}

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

// scan applies op to all pieces, see scanEach.
func scan[R any](ctx context.Context, a *attempt, pieces []piece, op reads.Of[R], take func(R) error) error {
	for i := range pieces {
		pieces[i].op = op
	}
	return a.scanEach(ctx, pieces, func(_ int, result reads.Result) error { return take(op.Typed(result)) })
}

// scanEach reads pieces in parallel, and passes their indexes and results to take in order. Their memory is released by
// then, so take charges what it keeps. It omits optional pieces that cannot be read now.
func (a *attempt) scanEach(ctx context.Context, pieces []piece, take func(int, reads.Result) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for start := 0; start < len(pieces); start += piecesMax {
		wave := pieces[start:min(start+piecesMax, len(pieces))]
		results := make([]reads.Result, len(wave))
		memory := make([]*outbound.MemoryScope, len(wave))
		omitted := make([]bool, len(wave))
		var first sync.Once
		var failure error
		var wg panics.Group
		for i := range wave {
			budget, _ := reads.MemoryOf(wave[i].op)
			memory[i] = outbound.NewMemoryScope(budget)
			defer memory[i].Release()
			wg.Go(func() {
				var err error
				results[i], err = a.scanPiece(ctx, wave[i], memory[i])
				omitted[i] = wave[i].view.Optional && fault.IsTransient(err) && ctx.Err() == nil
				if omitted[i] {
					a.omit(err)
				} else if err != nil {
					first.Do(func() { failure = err })
					cancel(err)
				}
			})
		}
		wg.Wait()
		if failure != nil {
			return failure
		}
		for i, result := range results {
			if omitted[i] {
				continue
			}
			memory[i].Release()
			if err := take(start+i, result); err != nil {
				return err
			}
		}
	}
	return nil
}

// scanPiece fails over from node to node. An error about the archive is more telling than one about a node.
func (a *attempt) scanPiece(ctx context.Context, p piece, memory *outbound.MemoryScope) (reads.Result, error) {
	var failure error
	for _, node := range p.nodes {
		result, err := a.Peers.At(node).Read(ctx, reads.InDays(p.view), reads.Charge(p.op, memory))
		if err == nil {
			return result, nil
		}
		memory.Release()
		a.markDamage(ctx, p.view, err)
		if !canFailOver(err) && ctx.Err() == nil {
			return nil, err
		}
		if failure == nil || isAboutNode(failure) {
			failure = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, fmt.Errorf("read archived days from %v on: %w", p.view.Versions[0].Day, failure)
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
