package inbound

import (
	"context"
	"time"
)

// Status is a node's condition in one word.
type Status string

// The statuses. Healthy and Degraded nodes serve requests. A node is Degraded if it has a problem that is not merely
// informational.
const (
	Healthy  Status = "healthy"
	Starting Status = "starting"
	Degraded Status = "degraded"
	Stopping Status = "stopping"
)

// Health is a node's condition and its reasons.
type Health struct {
	Status  Status
	Message string // human-readable; names the node
	Ready   bool   // the node can serve requests, so a load balancer should send it some
	Rejects bool   // the node rejects requests that others would serve, or all nodes reject some
	NodeID  string
	Role    string   // embedded, control or worker
	Version string   // of the program
	Cluster string   // id of the node's cluster; "" before adoption and on a single node
	Shards  int      // number of replicas on this node
	Impeded []uint32 // shards that cannot be read or written through this node now, ascending
	// UnderReplicated is the number of the cluster's shards with fewer live replicas than configured. They still
	// serve requests.
	UnderReplicated int
	Problems        []Problem // conditions that need an operator's attention, oldest first
}

// Problem is a lasting condition of the node or its cluster.
type Problem struct {
	Code          string // machine-readable, such as disk_full
	Message       string // human-readable; says what to do
	Since         time.Time
	Rejects       bool // it causes rejected requests now; false: only if nobody acts
	Informational bool // it may be intended, so it does not make the node Degraded
}

// HealthReporter returns the node's condition.
type HealthReporter interface {
	// Health returns at once what is known. It does not wait for other nodes.
	Health(ctx context.Context) Health
}
