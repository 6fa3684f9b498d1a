// Package stream carries what nodes send each other in quantity, as frames (package frame) on connections that
// stay open (package link):
//
//   - Raft messages: a Transport has one connection to each peer and puts the messages of all Raft groups on it.
//   - Proposals, commands for a shard that another node leads: a Proposals is the sending end, a ProposalServer
//     the other.
//   - Snapshots of shards: a SnapshotFetcher pulls what a SnapshotSender serves.
//
// DESIGN.md has the reasons.
package stream

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A peer that does not answer, because it is stopped, cut off or gone, is noticed within PeerSilenceMax: the
// sender pings every pingInterval and waits pongMax for the answer, the receiver waits PeerSilenceMax for any
// bytes.
const (
	PeerSilenceMax = pingInterval + pongMax

	pingInterval = time.Second
	pongMax      = 4 * time.Second
	// dialMax bounds one attempt to connect, whatever the dialer's own bounds.
	dialMax = 10 * time.Second
	// streamStable is how long a connection must have lasted to reset the backoff.
	streamStable = 5 * time.Second
)

// reconnectBackoff is the delay after a failed attempt to connect.
var reconnectBackoff = backoff.Exponential{First: 50 * time.Millisecond, Max: 2 * time.Second}

// Limits bound what waits for one peer. The zero value of a field means its default.
type Limits struct {
	// QueueMessagesMax bounds the messages that wait; 0: 16,384.
	QueueMessagesMax int
	// QueueBytesMax bounds their bytes; one message may exceed it when nothing else waits; 0: 64 MiB.
	QueueBytesMax int
	// FrameBytesTarget is the size from which a frame gets no further message; 0: 1 MiB.
	FrameBytesTarget int
}

func (l *Limits) fill() error {
	for _, f := range []struct {
		field *int
		value int
	}{{&l.QueueMessagesMax, 16384}, {&l.QueueBytesMax, 64 << 20}, {&l.FrameBytesTarget, 1 << 20}} {
		if *f.field == 0 {
			*f.field = f.value
		}
		if *f.field < 0 {
			return errors.New("check transport limits: a bound is negative")
		}
	}
	return nil
}

// Config is what a Transport needs. Limits, Together, Lost and Observer may be left zero. A group is the number of a Raft
// group, which the transport only passes on.
type Config struct {
	// Locate returns the node that has a replica, at once; false when it is not known.
	Locate func(group, replica uint64) (cluster.NodeID, bool)
	// Dial opens an authenticated connection to a node. It resolves the name each time.
	Dial func(ctx context.Context, node cluster.NodeID) (net.Conn, error)
	// Receive gets each message that arrives, may keep it, and returns at once.
	Receive func(group uint64, m *raftpb.Message)
	// Together calls receive, which passes the messages of one frame to Receive.
	Together func(receive func())
	// Lost, when not nil, gets the messages with entries or a snapshot that certainly or probably did not
	// arrive. Report them to raft (Unreachable, SnapshotSent), or it waits for ever. Lost returns at once.
	Lost     func(group uint64, m *raftpb.Message)
	Entropy  outbound.Entropy
	Observer Observer
	Log      zerolog.Logger
	Limits   Limits
}

// Transport sends Raft messages to every other node, and receives theirs. Send may be called before and after
// Run.
type Transport struct {
	config Config
	work   sync.WaitGroup
	mu     struct {
		sync.Mutex
		running context.Context //nolint:containedctx // the lifetime of the peers that Send starts
		peers   map[cluster.NodeID]*peer
	}
}

// New checks config and returns a transport whose messages wait until Run.
func New(config Config) (*Transport, error) {
	if config.Locate == nil || config.Dial == nil || config.Receive == nil || config.Entropy == nil {
		return nil, errors.New("check transport config: Locate, Dial, Receive and Entropy are needed")
	}
	if err := config.Limits.fill(); err != nil {
		return nil, err
	}
	if config.Observer == nil {
		config.Observer = silent{}
	}
	if config.Together == nil {
		config.Together = func(receive func()) { receive() }
	}
	if config.Lost == nil {
		config.Lost = func(uint64, *raftpb.Message) {}
	}
	t := &Transport{config: config}
	t.mu.peers = map[cluster.NodeID]*peer{}
	return t, nil
}

// Run sends until ctx ends and returns after the last of its goroutines. It may be called once.
func (t *Transport) Run(ctx context.Context) error {
	t.mu.Lock()
	t.mu.running = ctx //nolint:fatcontext // kept for the peers that Send starts
	for _, p := range t.mu.peers {
		t.work.Go(func() { p.run(ctx) })
	}
	t.mu.Unlock()
	<-ctx.Done()
	t.mu.Lock()
	t.mu.running = nil // from here on Send starts no peer
	t.mu.Unlock()
	t.work.Wait()
	return nil
}

// Send queues a message for the node that has the replica it is addressed to, and returns at once. The message
// belongs to the transport from then on, and may wait so long for others to go with.
func (t *Transport) Send(group uint64, m *raftpb.Message, wait time.Duration) {
	node, ok := t.config.Locate(group, m.GetTo())
	if !ok {
		t.lose(cluster.NodeID{}, group, m)
		return
	}
	if p := t.peer(node); p == nil || !p.offer(queued{group: group, message: m, size: sizeAtMost(m)}, wait) {
		t.lose(node, group, m)
	}
}

// lose counts a message that will not arrive and reports it where raft has to know.
func (t *Transport) lose(node cluster.NodeID, group uint64, m *raftpb.Message) {
	t.config.Observer.MessagesDropped(node, 1)
	if typ := m.GetType(); typ == raftpb.MsgApp || typ == raftpb.MsgSnap {
		t.config.Lost(group, m)
	}
}

// peer returns the sender to a node, nil when there are more nodes than a cluster can have.
func (t *Transport) peer(node cluster.NodeID) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.mu.peers[node]; p != nil {
		return p
	}
	if len(t.mu.peers) >= cluster.NodesMax {
		return nil
	}
	p := newPeer(t, node)
	t.mu.peers[node] = p
	if ctx := t.mu.running; ctx != nil && ctx.Err() == nil {
		t.work.Go(func() { p.run(ctx) })
	}
	return p
}
