// Package bootstrap builds a node from its configuration, runs it and stops it.
//
// Read it in this order:
//
//   - config.go: config.Load reads and checks the options of Config.
//   - node.go: NewNode opens the data directory, binds the address and builds the servers.
//   - member.go: once the node belongs to a cluster, newMember opens its data. wiring.go connects the use cases of
//     package application with their adapters.
//   - run.go: Run starts the tasks, waits, and stops them in order.
//
// program.go is the entry for package main. The node's behaviour is elsewhere: what it does for clients and for the
// cluster is in package application, and how it starts and stops replicas in adapters/raft/replicas.
package bootstrap
