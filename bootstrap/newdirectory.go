package bootstrap

import (
	"net"
	"slices"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/bootstrap/offline"
)

// offlineCommands returns the commands that make the data directory of a new node while none runs.
func offlineCommands(getenv func(string) string) []cli.Command {
	return offline.Commands(offline.Program{
		Options: func(names ...string) []cli.Option {
			return slices.DeleteFunc(config.Options(), func(o cli.Option) bool { return o.Name != config.FileOption && !slices.Contains(names, o.Name) })
		},
		Server: func(call cli.Call) (client.Server, error) { return config.ServerOf(call, getenv) },
		Settings: func(call cli.Call) (offline.Settings, error) {
			c, err := config.Load(call.Flags, getenv)
			return offline.Settings{
				DataDir: c.DataDir, NodeID: c.NodeID, Storage: c.Storage,
				Shards: c.Shards, MetricSpread: c.MetricSpread, ReplicationFactor: c.ReplicationFactor,
				MemoryBytesMax: int64(c.DuckDBMemory), MemtableBytesMax: int64(c.MemtableMemory), Threads: c.Threads(),
				Chosen: func(option string) bool { return c.IsSet(option) },
				Found:  func(s offline.Settings, dir *datadir.Dir) error { return found(c, s, dir) },
			}, err
		},
	})
}

// found makes dir that of a single node, as its first start would.
func found(c config.Config, s offline.Settings, dir *datadir.Dir) error {
	c.DataDir, c.Shards, c.MetricSpread, c.ReplicationFactor = s.DataDir, s.Shards, s.MetricSpread, s.ReplicationFactor
	c.ShardMap = s.ShardMap
	c.NodeRole, c.WorkerHosts, c.ControlHosts = "", nil, nil
	if c.AdvertiseAddr == "" {
		c.AdvertiseAddr = net.JoinHostPort("127.0.0.1", strconv.Itoa(int(max(c.Port, 1))))
	}
	n := &Node{config: c, logger: zerolog.Nop(), clock: system.NewClock(), identity: dir, directory: dir.Path()}
	if err := n.identify(); err != nil {
		return err
	}
	if err := n.buildNewcomer(); err != nil {
		return err
	}
	return n.newcomer.FoundAlone()
}
