// Package inbound declares what adapters call. Each interface is one conversation between two sides, with the contract
// on its methods. The packages under application implement them; the HTTP API and replication call them.
//
// The rule for all ports: an interface that only adapters call is declared here. One that use cases call is declared in
// package outbound, even if adapters call it too.
//
// Every method is safe for concurrent use, honours its context's deadline, and returns errors with a kind (see
// fault.From). A comment such as "NotFound (metric_not_found)" names the error's kind and, in brackets, its code.
package inbound

//go:generate go tool mockgen -typed -package inboundmock -destination ../../tests/mocks/inboundmock/inboundmock.go github.com/raftmetrics/raftmetrics/ports/inbound Cluster,Dashboards,Deletions,HealthReporter,Notifications,Queries,Recorder,Routing,Rules,Running,Senders,Separations,Statements,Storage,Targets
