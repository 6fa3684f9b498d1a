// Package backup backs up a running cluster, and restores a node from such a backup.
//
// Maker writes a backup of all shards, which any node can do. Restore fills the data directory of a new node from one.
// Choose finds the best way to rebuild a shard from several damaged replicas, for package recovery. DESIGN.md has the
// reasons.
package backup
