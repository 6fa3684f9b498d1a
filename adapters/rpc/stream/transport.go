// Package stream carries the high-volume traffic between nodes, as frames (package frame) on persistent connections
// (package link):
//
//   - Raft messages: a Transport multiplexes the messages of all Raft groups over two connections to each peer.
//   - Proposals, which are commands for a shard that another node leads: Proposals is the client and ProposalServer the
//     server.
//   - Shard snapshots: a SnapshotFetcher pulls them from a SnapshotSender.
//
// DESIGN.md explains the design.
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
	"github.com/raftmetrics/raftmetrics/domain/beat"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// A peer that is stopped, partitioned or gone is detected within PeerSilenceMax of a message to it. While there are
// messages, the sender pings every pingInterval and waits pongMax for the pong.
const (
	PeerSilenceMax = 5 * time.Second
	// SenderSilenceMax is how long the receiver waits for any bytes.
	SenderSilenceMax = keepAliveInterval + PeerSilenceMax

	// keepAliveInterval is the time between the empty frames of an idle connection.
	keepAliveInterval = 2 * time.Second
	// pingInterval ends between two beats, so that the heartbeats before it take the ping along.
	pingInterval = time.Second + beat.Interval/2
	pongMax      = PeerSilenceMax - pingInterval
	// dialMax bounds one connection attempt, regardless of the dialer's own timeouts.
	dialMax = 10 * time.Second
	// streamStable is how long a connection must have lasted to reset the backoff.
	streamStable = 5 * time.Second
)

// reconnectBackoff is the delay after a failed attempt to connect.
var reconnectBackoff = backoff.Exponential{First: 50 * time.Millisecond, Max: 2 * time.Second}

// Limits bound each of the two queues of a peer. A zero field selects its default.
type Limits struct {
	// QueueMessagesMax bounds the queued messages. The default is 16,384.
	QueueMessagesMax int
	// QueueBytesMax bounds the queued bytes. A single message may exceed it if the queue is empty. The default is 64
	// MiB.
	QueueBytesMax int
	// FrameBytesTarget is the size beyond which no further message is added to a frame. The default is 1 MiB.
	FrameBytesTarget int
}

func (l *Limits) validate() error {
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

// Config configures a Transport. Limits, Together, Lost and Observer are optional. A group is the number of a Raft
// group, which is opaque to the transport.
type Config struct {
	// Locate returns the node that hosts a replica, or false if it is unknown. It must not block.
	Locate func(group, replica uint64) (cluster.NodeID, bool)
	// Dial opens an authenticated connection to a node. It resolves the name each time.
	Dial func(ctx context.Context, node cluster.NodeID) (net.Conn, error)
	// Receive is called with each incoming message and may retain it. It must not block.
	Receive func(group uint64, m *raftpb.Message)
	// Together wraps the delivery of one frame: it calls receive, which passes the frame's messages to Receive.
	Together func(receive func())
	// Lost, if not nil, is called with the messages with entries or a snapshot that definitely or probably did not
	// arrive. They must be reported to raft (Unreachable, SnapshotSent), or it waits forever. Lost must not block.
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

// New validates config and returns a transport that queues messages until Run is called.
func New(config Config) (*Transport, error) {
	if config.Locate == nil || config.Dial == nil || config.Receive == nil || config.Entropy == nil {
		return nil, errors.New("check transport config: Locate, Dial, Receive and Entropy are needed")
	}
	if err := config.Limits.validate(); err != nil {
		return nil, err
	}
	if config.Observer == nil {
		config.Observer = nopObserver{}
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

// Run sends messages until ctx is done, and returns after its last goroutine has exited. Call it once.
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

// Send queues a message for the node that hosts the destination replica, without blocking. The transport takes
// ownership of the message, and may delay it by up to wait to batch it with others.
func (t *Transport) Send(group uint64, m *raftpb.Message, wait time.Duration) {
	node, ok := t.config.Locate(group, m.GetTo())
	if !ok {
		t.drop(cluster.NodeID{}, group, m)
		return
	}
	if p := t.peer(node); p == nil || !p.enqueue(queued{group: group, message: m, size: sizeAtMost(m)}, wait) {
		t.drop(node, group, m)
	}
}

// drop counts a message that will not arrive, and reports it to Lost if raft needs to know.
func (t *Transport) drop(node cluster.NodeID, group uint64, m *raftpb.Message) {
	t.config.Observer.MessagesDropped(node, 1)
	if carriesLog(m) {
		t.config.Lost(group, m)
	}
}

// peer returns the sender for a node, or nil if there are already as many peers as a cluster can have nodes.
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
