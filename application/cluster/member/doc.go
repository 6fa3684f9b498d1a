// Package member runs on every node of a cluster, in three loops:
//
//   - Heartbeat reports to the meta group's leader about once a second. The reply brings the newest cluster state, the
//     unreachable nodes and the cluster time. Heartbeat also provides what /health needs to know about the cluster.
//   - ReplicaSync creates and destroys replicas until this node has those that the cluster state places on it.
//   - Leadership changes the configuration of the Raft groups that this node leads until it matches their placement.
//
// Package lead receives the reports. The steps of a configuration change are in domain/cluster (NextStep).
package member
