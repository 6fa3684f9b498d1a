package bootstrap

import (
	"net"
	"slices"
	"strconv"

	"github.com/rs/zerolog"
	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/application/importing/overlap"
	"github.com/raftmetrics/raftmetrics/application/importing/upload"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/bootstrap/offline"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// clientCommands returns all commands except serve and version.
func clientCommands(getenv func(string) string, alerts []byte) []*cobra.Command {
	list := commands.All(func(flags cli.ConnectionFlags) (client.Server, error) {
		return config.ServerOf(flags, getenv)
	}, commands.ParseRules, upload.New, overlap.New, alerts)
	for _, c := range append(offlineCommands(getenv), healthCommand(getenv)) {
		c.GroupID = commands.Cluster
		list = append(list, c)
	}
	return list
}

// healthCommand returns the command for container health checks. It takes all options of the server, because they
// determine its address.
func healthCommand(getenv func(string) string) *cobra.Command {
	shown := []string{config.FileOption, "PORT", "BIND_ADDR", "AUTH_TOKEN"}
	all := config.Options()
	for i := range all {
		all[i].Hidden = !slices.Contains(shown, all[i].Name)
	}
	cmd := &cobra.Command{
		Use: "health", Short: "show the health of a server; exit code 0 unless it rejects requests",
	}
	flags := cli.AddOptions(cmd, all)
	var connection cli.ConnectionFlags
	connection.AddTo(cmd)
	cmd.Flag("server").Usage = "`URL` of the server; default: the local server at PORT"
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		server, err := config.ServerToProbe(connection, flags, getenv)
		if err != nil {
			return err
		}
		return client.Probe(cmd.Context(), server, cmd.OutOrStdout())
	}
	return cmd
}

// offlineCommands returns the commands that create the data directory of a new node while no node runs on it.
func offlineCommands(getenv func(string) string) []*cobra.Command {
	return offline.Commands(offline.Program{
		Options: func(names ...string) []cli.Option {
			return slices.DeleteFunc(config.Options(), func(o cli.Option) bool {
				return o.Name != config.FileOption && !slices.Contains(names, o.Name)
			})
		},
		Server: func(flags cli.ConnectionFlags) (client.Server, error) { return config.ServerOf(flags, getenv) },
		Stores: func(flags map[string]string) (outbound.ObjectStores, error) {
			c, err := config.LoadForCommand(flags, getenv)
			return c.BackupStores(), err
		},
		Settings: func(flags map[string]string) (offline.Settings, error) {
			c, err := config.Load(flags, getenv)
			return offline.Settings{
				DataDir: c.DataDir, NodeID: c.NodeID, Storage: c.Storage,
				Shards: c.Shards, MetricSpread: c.MetricSpread, ReplicationFactor: c.ReplicationFactor,
				MemoryBytesMax: int64(c.DuckDBMemory), MemtableBytesMax: c.MemtableTarget(), Threads: c.Threads(),
				IsSet: c.IsSet, Stores: c.ObjectStores(), SealBytes: c.SealBytes, ScrubPeriod: c.SealedScrub,
				Found: func(s offline.Settings, dir *datadir.Dir) error { return initDataDir(c, s, dir) },
			}, err
		},
	})
}

// initDataDir initializes dir for a single node, as the node's first start would.
func initDataDir(c config.Config, s offline.Settings, dir *datadir.Dir) error {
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
