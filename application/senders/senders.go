// Package senders keeps apart the senders that would share a series: resources of OpenTelemetry, and databases of line
// protocol. It gathers the evidence, and keeps the cluster's list of separated senders. The rules are in domain/sender.
package senders

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ inbound.Senders     = (*Service)(nil)
	_ inbound.Separations = (*Service)(nil)
)

// Members tells which nodes there are, and which of them respond. Its methods do not block.
type Members interface {
	// NodeIDs returns the members of the cluster, in the same order on all nodes.
	NodeIDs() []cluster.NodeID
	// Silent reports whether a node has not been heard of lately.
	Silent(id cluster.NodeID) bool
	// FormatLevel returns the level whose formats the cluster writes.
	FormatLevel() cluster.FormatLevel
}

// Config configures a Service. All fields are required.
type Config struct {
	Self      cluster.NodeID
	Members   Members
	Peers     outbound.Peers
	Documents outbound.Documents
	Queries   inbound.Queries // of all series, whatever the caller may read
	Clock     outbound.Clock
}

// Service implements inbound.Senders and inbound.Separations.
type Service struct {
	config   Config
	cached   atomic.Pointer[storedList]
	updating chan struct{} // has a value while this node changes the list

	resources struct {
		sync.Mutex
		sender.Tracker
	}
	databases struct {
		sync.Mutex
		sender.Databases
		removals uint64 // of the list that the evidence belongs to
	}
	applied struct {
		sync.Mutex
		at          map[sender.Identity]time.Duration // the monotonic time of the last write that an entry applied to
		nextRenewal time.Duration                     // the earliest monotonic time for the next renewal of remnants
	}
}

// New returns the service of a node.
func New(config Config) *Service {
	s := &Service{config: config, updating: make(chan struct{}, 1)}
	s.applied.at = map[sender.Identity]time.Duration{}
	return s
}

func (s *Service) now() metric.Timestamp { return metric.Timestamp(s.config.Clock.Now().UnixMicro()) }
