package stream

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Observer receives the events of a Transport, for metrics. Its methods are called concurrently and must not block.
type Observer interface {
	// FrameSent reports a frame sent to the peer, and the number of messages that are still queued.
	FrameSent(peer cluster.NodeID, messages, bytes, queued int)
	// FrameReceived reports a frame received from the peer.
	FrameReceived(peer cluster.NodeID, messages, bytes int)
	// MessagesDropped reports dropped messages. peer is the zero NodeID if the destination was unknown.
	MessagesDropped(peer cluster.NodeID, messages int)
	// Connected reports that the connection to the peer was opened.
	Connected(peer cluster.NodeID)
	// Disconnected reports that the connection to the peer ended or could not be opened.
	Disconnected(peer cluster.NodeID, cause error)
	// RoundTrip reports the latency of a ping.
	RoundTrip(peer cluster.NodeID, took time.Duration)
}

// nopObserver ignores every event.
type nopObserver struct{}

func (nopObserver) FrameSent(cluster.NodeID, int, int, int) {}
func (nopObserver) FrameReceived(cluster.NodeID, int, int)  {}
func (nopObserver) MessagesDropped(cluster.NodeID, int)     {}
func (nopObserver) Connected(cluster.NodeID)                {}
func (nopObserver) Disconnected(cluster.NodeID, error)      {}
func (nopObserver) RoundTrip(cluster.NodeID, time.Duration) {}
