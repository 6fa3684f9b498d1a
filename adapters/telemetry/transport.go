package telemetry

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Transport measures the Raft messages between nodes. It implements stream.Observer. There are few peers, so each has
// its own series.
type Transport struct{ telemetry *Telemetry }

// Transport returns the observer of the transport.
func (t *Telemetry) Transport() Transport { return Transport{t} }

// FrameSent counts the messages and bytes sent to a peer, and observes the queue length.
func (t Transport) FrameSent(peer cluster.NodeID, messages, bytes, queued int) {
	t.telemetry.Counter(TransportSentMessages, peer.String()).Add(float64(messages))
	t.telemetry.Counter(TransportSentBytes, peer.String()).Add(float64(bytes))
	t.telemetry.Histogram(TransportQueued, peer.String()).Observe(float64(queued))
}

// FrameReceived counts the bytes received from a peer.
func (t Transport) FrameReceived(peer cluster.NodeID, _, bytes int) {
	t.telemetry.Counter(TransportReceivedBytes, peer.String()).Add(float64(bytes))
}

// MessagesDropped counts messages that were not sent.
func (t Transport) MessagesDropped(peer cluster.NodeID, messages int) {
	t.telemetry.Counter(TransportDropped, peer.String()).Add(float64(messages))
}

// Connected counts a new connection.
func (t Transport) Connected(peer cluster.NodeID) {
	t.telemetry.Counter(TransportConnections, peer.String()).Inc()
}

// Disconnected counts a connection that ended or could not be opened.
func (t Transport) Disconnected(peer cluster.NodeID, _ error) {
	t.telemetry.Counter(TransportFailures, peer.String()).Inc()
}

// RoundTrip observes the latency of a ping.
func (t Transport) RoundTrip(peer cluster.NodeID, took time.Duration) {
	t.telemetry.Histogram(TransportRoundTrip, peer.String()).Observe(took.Seconds())
}
