// Package cluster holds no code of its own. Its subpackages are what a node does as part of a cluster, and its tests
// are scenarios: they run every use case of whole clusters over a simulated network, consensus and clock.
//
// Each subpackage imports only those after it:
//
//	admin    serves operators' requests: the overview, adding and removing nodes, retention
//	join     brings nodes together: found a cluster, adopt a node, reject one
//	lead     runs on the meta group's leader: plan moves of replicas, compare replicas
//	member   runs on every node: report, run the replicas placed here, lead Raft groups to their placement
//	meta     the meta group's state machine: the encoded cluster state and its commands
//
// The rules themselves, the state and the planner, are in domain/cluster. DESIGN.md explains the decisions.
package cluster
