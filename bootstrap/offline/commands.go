// Package offline has the commands that work on data directories while no node runs on them: restoring a backup, and
// disaster recovery. Both fill a new data directory; see nodeBuilder.
//
// Package bootstrap adds Commands to the program.
package offline

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Program is what the commands need from package bootstrap.
type Program struct {
	// Options returns the options of the server that have these names, and the one for its configuration file.
	Options func(names ...string) []cli.Option
	// Server returns the server that a command connects to.
	Server func(cli.ConnectionFlags) (client.Server, error)
	// Settings returns the settings of a new node from the options.
	Settings func(flags map[string]string) (Settings, error)
	// Stores returns the object stores that the options give backups access to.
	Stores func(flags map[string]string) (outbound.ObjectStores, error)
}

// Settings describe a new node.
type Settings struct {
	DataDir           string
	NodeID            string
	Storage           string
	Shards            int
	MetricSpread      int
	ShardMap          int // version of the shard map; 0: the newest
	ReplicationFactor int
	MemoryBytesMax    int64 // of DuckDB
	MemtableBytesMax  int64
	Threads           int
	Stores            outbound.ObjectStores
	SealBytes         int64         // 0 except in tests
	ScrubPeriod       time.Duration // 0 except in tests

	// IsSet reports whether an option was set, and not left at its default.
	IsSet func(option string) bool
	// Found stores the node's identity and founds its cluster, as a node does at its first start.
	Found func(Settings, *datadir.Dir) error
}

// nodeOptions are the options of every command that creates a data directory.
var nodeOptions = []string{"NODE_ID", "DUCKDB_MEMORY_LIMIT", "MEMTABLE_MEMORY_LIMIT", "DUCKDB_THREADS"}

// Commands returns the commands backup and recover.
func Commands(p Program) []*cobra.Command {
	return []*cobra.Command{backupCommand(p), recoverCommand(p)}
}
