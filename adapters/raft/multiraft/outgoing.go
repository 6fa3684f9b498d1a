package multiraft

import (
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// outgoing holds back what steps have for the log and for other nodes while more Raft groups are being stepped, or are about to
// be. So the shards of one write take one fsync, and one frame to each node.
type outgoing struct {
	steps atomic.Int64 // Raft groups that are in Node.ready or are being stepped, and calls of Node.Together

	mu struct {
		sync.Mutex
		messages []groupMessage
		waited   int // steps since the last release
	}
}

type groupMessage struct {
	group   GroupID
	message *raftpb.Message
	wait    time.Duration
}

// stepsWaitedMax bounds the steps of other Raft groups that a write or a message waits for.
const stepsWaitedMax = 16

// add holds back the messages of a Raft group's step.
func (o *outgoing) add(g *group, messages []*raftpb.Message) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range messages {
		o.mu.messages = append(o.mu.messages, groupMessage{g.id, m, g.thrift.waitOf(m, g.core.now)})
	}
}

// Together calls post, which passes events to Raft groups and does not block. What their steps cause leaves together.
func (n *Node) Together(post func()) {
	n.out.steps.Add(1)
	defer n.stepped()
	post()
}

// stepped ends a step, and releases what is held back unless more are to come.
func (n *Node) stepped() {
	o := &n.out
	more := o.steps.Add(-1) > 0
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.waited++; more && o.mu.waited < stepsWaitedMax {
		return
	}
	for _, m := range o.mu.messages {
		n.cfg.Transport.Send(m.group, m.message, m.wait)
	}
	clear(o.mu.messages)
	o.mu.messages, o.mu.waited = o.mu.messages[:0], 0
	n.log.release()
}
