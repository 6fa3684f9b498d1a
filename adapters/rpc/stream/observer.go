package stream

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Observer gets the events of a Transport, for metrics. Its methods return at once and are called concurrently.
type Observer interface {
	// FrameSent: a frame with this many messages and bytes went to the peer; queued messages still wait.
	FrameSent(peer cluster.NodeID, messages, bytes, queued int)
	// FrameReceived: a frame with this many messages and bytes came from the peer.
	FrameReceived(peer cluster.NodeID, messages, bytes int)
	// MessagesDropped: messages to the peer were dropped; the zero NodeID when it was not known.
	MessagesDropped(peer cluster.NodeID, messages int)
	// Connected: the connection to the peer was opened.
	Connected(peer cluster.NodeID)
	// Disconnected: the connection to the peer ended, or could not be opened.
	Disconnected(peer cluster.NodeID, cause error)
	// RoundTrip: the peer answered a ping after this time.
	RoundTrip(peer cluster.NodeID, took time.Duration)
}

// silent ignores every event.
type silent struct{}

func (silent) FrameSent(cluster.NodeID, int, int, int) {}
func (silent) FrameReceived(cluster.NodeID, int, int)  {}
func (silent) MessagesDropped(cluster.NodeID, int)     {}
func (silent) Connected(cluster.NodeID)                {}
func (silent) Disconnected(cluster.NodeID, error)      {}
func (silent) RoundTrip(cluster.NodeID, time.Duration) {}
