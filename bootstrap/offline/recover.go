package offline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const archiveLostHelp = "with --allow-missing-shards, if the archive is lost too: keep the remaining shards' copies " +
	"of archived days"

type recoverOptions struct {
	from                       []string
	to                         string
	dryRun, allowMissingShards bool
	archiveLost                bool
	server                     map[string]string // server options, by name
}

// recoverCommand returns the command that builds a node from the data directories that survived a disaster.
func recoverCommand(p Program) *cobra.Command {
	var o recoverOptions
	cmd := &cobra.Command{
		Use: "recover", Short: "build one node from the data directories that survived a disaster",
		Long: "For clusters that have permanently lost the quorum of a shard. Stop all nodes first. " +
			"It shows the best replica of\n" +
			"each shard and what may be missing. The directories that it reads are not changed.",
		PreRunE: cli.RequireFlags("from", "to"),
		RunE:    func(cmd *cobra.Command, _ []string) error { return recoverNode(cmd, o, p) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.from, "from", nil,
		"data `directory` of a node of the cluster, or a copy of one; give all that are left")
	flags.StringVar(&o.to, "to", "", "data `directory` to create; must be empty")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show what would be done, and change nothing")
	flags.BoolVar(&o.allowMissingShards, "allow-missing-shards", false,
		"continue even if no directory has an undamaged replica of some shard; the readable samples of that shard "+
			"are kept")
	flags.BoolVar(&o.archiveLost, "archive-lost", false, archiveLostHelp)
	o.server = cli.AddOptions(cmd, p.Options(nodeOptions...))
	return cmd
}

func recoverNode(cmd *cobra.Command, o recoverOptions, program Program) (err error) {
	ctx := cmd.Context()
	s, err := program.Settings(o.server)
	if err != nil {
		return err
	}
	s.DataDir = o.to
	scratch, err := makeScratch(s.DataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lockedfs.RemoveAll(scratch)) }()
	from, err := openSources(ctx, s, o.from, scratch)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.close()) }()
	from.Stores = s.Stores
	from.Timer = system.NewClock()
	p := cli.NewProgress(cmd.ErrOrStderr(), -1)
	err = from.Survey(ctx, p)
	p.End()
	if err != nil {
		return err
	}
	from.ArchiveLost = o.archiveLost
	missing, err := from.Show(cmd.OutOrStdout())
	if err != nil {
		return err
	}
	if len(missing) > 0 && !o.allowMissingShards {
		return fault.Newf(fault.Corrupt, "shards_missing",
			"no directory has a whole replica of these shards: %s; add directories with --from, "+
				"or go on without what is missing with --allow-missing-shards", strings.Join(missing, ", "))
	}
	if o.dryRun {
		_, err := fmt.Fprintln(cmd.OutOrStdout(),
			"Nothing was changed. Without --dry-run this makes a node of a new cluster.")
		return err
	}
	return fillNode(ctx, s, from, cmd)
}

// makeScratch creates a temporary directory next to the new data directory, because the copies need that disk's space.
func makeScratch(to string) (string, error) {
	to, err := filepath.Abs(to)
	if err != nil {
		return "", fmt.Errorf("resolve --to: %w", err)
	}
	scratch, err := lockedfs.MkdirTemp(filepath.Dir(to), ".raftmetrics-recover-")
	if err != nil {
		return "", fault.Field("--to", "is in a directory in which nothing can be created ("+err.Error()+")",
			"a path with an existing parent")
	}
	return scratch, nil
}

// fillNode makes the new node.
func fillNode(ctx context.Context, s Settings, from *sources, cmd *cobra.Command) error {
	blueprint := from.State().Blueprint()
	s.Shards, s.MetricSpread, s.ReplicationFactor = blueprint.Shards.Count(), blueprint.Shards.Spread(),
		blueprint.ReplicationFactor
	s.ShardMap = blueprint.Shards.Version()
	to, err := createNode(s, blueprint.ClusterID, inherited{from.State().Retention(), from.State().ConfigObjects()},
		from.retained)
	if err != nil {
		return err
	}
	for _, old := range from.nodes {
		if err := to.dir.InheritPages(old.Dir); err != nil {
			return errors.Join(err, to.discard())
		}
	}
	p := cli.NewProgress(cmd.ErrOrStderr(), -1)
	err = from.Fill(ctx, to, p)
	p.End()
	if err != nil {
		return errors.Join(err, to.discard())
	}
	if err := from.ShowResult(cmd.OutOrStdout()); err != nil {
		return err
	}
	return printStartCommand(cmd.OutOrStdout(), to)
}
