package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// recoverCommand returns the command that builds a node from the data directories that survived a disaster.
func recoverCommand(p Program) cli.Command {
	return cli.Command{
		Name: "recover", Short: "make one node of the data directories that a disaster has left",
		Long: "For clusters that have permanently lost the quorum of a shard. Stop all nodes first. It shows the best replica of\n" +
			"each shard and what may be missing. The directories that it reads are not changed.",
		Options: append([]cli.Option{
			{Name: "FROM", Repeated: true, Required: true, Help: "data directory of a node of the cluster, or a copy of one; give all that are left"},
			{Name: "TO", Required: true, Help: "data directory to make; must be empty"},
			{Name: "DRY_RUN", Switch: true, Help: "show what would be done, and change nothing"},
			{Name: "ALLOW_MISSING_SHARDS", Switch: true, Help: "continue if no directory has a replica of some shards; these become empty"},
		}, p.Options(nodeOptions...)...),
		Run: func(ctx context.Context, call cli.Call) error { return recoverNode(ctx, call, p) },
	}
}

func recoverNode(ctx context.Context, call cli.Call, program Program) (err error) {
	s, err := program.Settings(call)
	if err != nil {
		return err
	}
	s.DataDir = call.Flags["TO"]
	scratch, err := makeScratch(s.DataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	from, err := openSources(ctx, s, call.Lists["FROM"], scratch)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.close()) }()
	p := cli.NewProgress(call.Progress, -1)
	err = from.Survey(ctx, p)
	p.End()
	if err != nil {
		return err
	}
	missing, err := from.Show(call.Out)
	if err != nil {
		return err
	}
	if len(missing) > 0 && call.Flags["ALLOW_MISSING_SHARDS"] == "" {
		return fault.Newf(fault.Corrupt, "shards_missing", "no directory has a copy of these shards: %s; add directories with --from, "+
			"or go on without what was in them with --allow-missing-shards", strings.Join(missing, ", "))
	}
	if call.Flags["DRY_RUN"] != "" {
		_, err := fmt.Fprintln(call.Out, "Nothing was changed. Without --dry-run this makes a node of a new cluster.")
		return err
	}
	return fillNode(ctx, s, from, call)
}

// makeScratch creates a temporary directory next to the new data directory, because the copies need that disk's space.
func makeScratch(to string) (string, error) {
	to, err := filepath.Abs(to)
	if err != nil {
		return "", fmt.Errorf("resolve --to: %w", err)
	}
	scratch, err := os.MkdirTemp(filepath.Dir(to), ".raftmetrics-recover-")
	if err != nil {
		return "", fault.Field("--to", "is in a directory in which nothing can be created ("+err.Error()+")", "a path with an existing parent")
	}
	return scratch, nil
}

// fillNode makes the new node.
func fillNode(ctx context.Context, s Settings, from *sources, call cli.Call) error {
	blueprint := from.State().Blueprint()
	s.Shards, s.MetricSpread, s.ReplicationFactor = blueprint.Shards.Count(), blueprint.Shards.Spread(), blueprint.ReplicationFactor
	s.ShardMap = blueprint.Shards.Version()
	to, err := createNode(s, blueprint.ClusterID, inherited{from.State().Retention(), from.State().ConfigObjects()}, from.retained)
	if err != nil {
		return err
	}
	p := cli.NewProgress(call.Progress, -1)
	err = from.Fill(ctx, to, p)
	p.End()
	if err != nil {
		return errors.Join(err, to.discard())
	}
	if _, err := fmt.Fprintln(call.Out, "Never start the old directories again: their cluster is gone, and this one has what they had."); err != nil {
		return err
	}
	return printStartCommand(call.Out, to)
}
