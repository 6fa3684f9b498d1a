// Package link makes encrypted and authenticated connections between nodes over the port of the client API: an HTTP/1.1
// upgrade, then TLS 1.3 with the nodes' own keys, then a handshake in which both ends prove that they hold the cluster's
// key.
//
// A Keyring has the node's identity and own key and, once the node is a member of a cluster, the cluster's key. A Dialer
// opens links. A Server accepts them and passes each to the acceptor for its Purpose. Before a node is a member, a
// cluster hands it the key by Dialer.Adopt.
//
// handshake.go draws the handshake. DESIGN.md has the reasons.
package link

import (
	"net"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Path is the HTTP path of a Server.
const Path = "/internal/link"

// Protocol is the value of the Upgrade header. Its number changes with the framing of the handshake, without which
// the two ends cannot exchange their Version.
const Protocol = protocolName + "3"

const (
	protocolName = "raftmetrics-link/"
	// firstProtocol is that of release 301cb36.
	firstProtocol = protocolName + "1"
)

// Version numbers the messages of the handshake.
const Version = 1

// Bounds of a handshake.
const (
	// HandshakeMax bounds the time from the first byte to the verdict, TLS included, on both sides.
	HandshakeMax = 2 * time.Second
	// DialMax bounds resolving a name and connecting, before the handshake.
	DialMax = 2 * time.Second
	// HandshakesMax bounds the running handshakes of one server. For a further one the server ends the oldest of the
	// address that has the most.
	HandshakesMax = 64
	// ConnsPerNodeMax bounds the open connections that one node may have to a server.
	ConnsPerNodeMax = 64
	// messageBytesMax bounds one message of the handshake.
	messageBytesMax = 8 << 10
)

// keepAlive makes TCP notice within 11 s that the peer's machine is gone. The kernel of a stopped process still
// answers it: users of a connection notice that by messages of their own.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 3}
}

// Purpose is what a connection is for; it is part of what both ends prove.
type Purpose string

// The purposes.
const (
	Raft      Purpose = "raft"      // Raft messages, in one direction
	RPC       Purpose = "rpc"       // HTTP/2
	Proposals Purpose = "proposals" // commands and their outcomes
	Snapshot  Purpose = "snapshot"  // one snapshot of a shard
	adoption  Purpose = "adoption"  // before the ends are in one cluster
)

// Peer is the other end, as it proved to be.
type Peer struct {
	ClusterID string
	Node      cluster.Node
	Purpose   Purpose
}

// Conn is an authenticated and encrypted connection without deadlines. Close may be called more than once. After a write
// that failed, also by a deadline, the connection cannot be written any more.
type Conn struct {
	net.Conn
	raw    net.Conn // below TLS
	ring   *Keyring // which can revoke the link
	peer   Peer
	closed chan struct{}
	once   sync.Once
}

func newConn(secured, raw net.Conn, ring *Keyring, peer Peer) *Conn {
	c := &Conn{Conn: secured, raw: raw, ring: ring, peer: peer, closed: make(chan struct{})}
	if peer.Purpose != adoption {
		ring.hold(c)
	}
	return c
}

// Peer returns who is at the other end.
func (c *Conn) Peer() Peer { return c.peer }

// Closed is closed once this end called Close.
func (c *Conn) Closed() <-chan struct{} { return c.closed }

// Close closes the connection at once. TLS would first send the other end a notice, which can take seconds when that end
// is stopped. The notice protects from cut messages, and frames and HTTP/2 notice those by themselves.
func (c *Conn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		c.ring.release(c)
		err = c.raw.Close()
		close(c.closed)
	})
	return err
}
