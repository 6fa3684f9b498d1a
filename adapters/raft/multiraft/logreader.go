package multiraft

import "context"

// pendingLoad is a LoadEntries that waits for the log reader.
type pendingLoad struct {
	group *group
	load  *LoadEntries
}

// loadEntries is the worker that reads old entries for followers. There is one, so that a catch-up leaves most of a
// slow disk to the writes.
func (n *Node) loadEntries(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-n.loads:
			p.group.load(p.load)
		}
	}
}

func (g *group) load(l *LoadEntries) {
	g.loading.Lock()
	defer g.loading.Unlock()
	if !g.closed.Load() {
		g.post(l.Read(g.node.cfg.Log))
	}
}
