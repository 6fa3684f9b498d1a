package multiraft

import (
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// outgoing buffers log writes and messages while more Raft groups are being stepped or are about to be, so that the
// shards of one write share one fsync and one frame to each node.
type outgoing struct {
	steps atomic.Int64 // groups queued in Node.ready or being stepped, plus calls of Node.Batch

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

// add buffers the messages of a Raft group's step.
func (o *outgoing) add(g *group, messages []*raftpb.Message) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range messages {
		o.mu.messages = append(o.mu.messages, groupMessage{g.id, m, g.sendDelay.delayFor(m, g.core.now)})
	}
}

// Batch calls post, which passes events to Raft groups and must not block. The log writes and messages of the resulting
// steps are released together.
func (n *Node) Batch(post func()) {
	n.out.steps.Add(1)
	defer n.finishStep()
	post()
}

// finishStep ends a step and releases the buffered output unless more steps are pending.
func (n *Node) finishStep() {
	o := &n.out
	more := o.steps.Add(-1) > 0
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.waited++
	if more && o.mu.waited < stepsWaitedMax {
		return
	}
	for _, m := range o.mu.messages {
		n.cfg.Transport.Send(m.group, m.message, m.wait)
	}
	clear(o.mu.messages)
	o.mu.messages, o.mu.waited = o.mu.messages[:0], 0
	n.log.release()
}
