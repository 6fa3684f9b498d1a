// Package summary counts the firing alerts and the ingested samples of the cluster, for clients that poll.
package summary

import (
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Service implements inbound.Summaries. It checks no permissions, so its ports must restrict the caller.
type Service struct {
	Rules         inbound.Rules
	Routing       inbound.Routing
	Notifications inbound.Notifications
	Queries       inbound.Queries
	Clock         outbound.Clock
}

var _ inbound.Summaries = Service{}
