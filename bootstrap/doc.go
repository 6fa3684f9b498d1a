// Package bootstrap builds a node from its configuration, runs it and stops it. The node's behavior is in package
// application and in the adapters, and its options are in package config. Only problems.go decides something: which
// states of the parts /health reports, and after what delay.
//
// Read it in this order:
//
//   - program.go: Run is the entry point for package main; commands.go adds the commands.
//   - node.go: NewNode opens the data directory (identity.go), binds the address and builds the servers.
//   - run.go: Node.Run starts the tasks, waits, and stops them in order.
//   - membership.go: the node waits until it belongs to a cluster.
//   - member.go: newMember then builds the use cases in dependency order, from storage.go, replication.go, cluster.go,
//     api.go and monitoring.go.
//   - problems.go and metrics.go connect the parts to /health and to the node's own metrics.
//
// Three dependency cycles are closed explicitly: by raftBridge, by reach.Locator.Connect and by completeLocalNode.
package bootstrap
