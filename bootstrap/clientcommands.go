package bootstrap

import (
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/commands"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
)

// clientCommands returns all commands but serve and version.
func clientCommands(getenv func(string) string, alerts []byte) []cli.Command {
	list := commands.All(func(call cli.Call) (client.Server, error) { return config.ServerOf(call, getenv) }, importDecoders(), alerts)
	for _, c := range append(offlineCommands(getenv), healthCommand(getenv)) {
		c.Group = commands.Cluster
		list = append(list, c)
	}
	return list
}

// healthCommand returns the command for the health checks of containers. It takes all options of the server, because it
// finds the server by them.
func healthCommand(getenv func(string) string) cli.Command {
	shown := []string{config.FileOption, "PORT", "BIND_ADDR", "AUTH_TOKEN"}
	all := config.Options()
	for i := range all {
		all[i].Hidden = !slices.Contains(shown, all[i].Name)
	}
	return cli.Command{
		Name: "health", Short: "show the health of the server on this machine; exit code 0 unless it refuses requests", Options: all,
		Run: func(ctx context.Context, call cli.Call) error {
			c, err := config.LoadForCommand(call.Flags, getenv)
			if err != nil {
				return err
			}
			server, err := c.Local()
			if err != nil {
				return err
			}
			return client.Probe(ctx, server, call.Out)
		},
	}
}
