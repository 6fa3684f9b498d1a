package route

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var errLeaderReplaced = outbound.ErrAmbiguous.WithCause(errors.New("the shard has another leader"))

// candidates are the nodes that may lead a shard, the likeliest first.
type candidates struct {
	shard    shard.ID
	nodes    []cluster.NodeID
	followed cluster.NodeID // by this node's replica, when they were listed; zero for none
}

func (c candidates) first() cluster.NodeID { return c.nodes[0] }

// rest returns the candidates after the first.
func (c candidates) rest() candidates {
	c.nodes = c.nodes[1:]
	return c
}

// offer is a proposal that waits for the response of its first candidate.
type offer struct {
	to  candidates
	end func() // may be called more than once, also after the response
}

// endIfReplaced ends the offer if this node's replica has begun to follow another node. Merely losing the leader does
// not: there is nobody else to ask, and the response may still come.
func (o *offer) endIfReplaced(where *Map) {
	if leader := where.followed(o.to.shard); !leader.IsZero() && leader != o.to.followed && leader != o.to.first() {
		o.end()
	}
}

// offers are the proposals that are under way to other nodes.
type offers struct {
	mu struct {
		sync.Mutex
		open map[*offer]struct{}
	}
}

// begin tracks an offer until it is removed. It returns nil for one to this node, whose replica ends it by itself.
func (all *offers) begin(where *Map, to candidates, end func()) *offer {
	if to.first() == where.self {
		return nil
	}
	o := &offer{to: to, end: end}
	all.mu.Lock()
	all.mu.open[o] = struct{}{}
	all.mu.Unlock()
	o.endIfReplaced(where) // The change may have been announced already.
	return o
}

func (all *offers) remove(o *offer) {
	if o == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.mu.open, o)
}

func (all *offers) list() []*offer {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Collect(maps.Keys(all.mu.open))
}
