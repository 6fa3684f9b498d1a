package offline

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

type restoreOptions struct {
	samplesOnly        bool
	allowMissingShards bool
	archiveLost        bool
}

func restoreCommand(p Program) *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "create the data directory of a new node from a backup",
		Long: "Afterwards `raftmetrics` starts with that directory as a single node. It can grow into a cluster.\n" +
			locationHelp + "standard input.\n" + manifestHelp,
	}
	flags := cli.AddOptions(cmd,
		p.Options(append(nodeOptions, "DATA_DIR", "SHARDS", "METRIC_SPREAD", "REPLICATION_FACTOR")...))
	var o restoreOptions
	cmd.Flags().BoolVar(&o.samplesOnly, "samples-only", false,
		"omit rules, silences and dashboards, for a copy that must not record or alert")
	cmd.Flags().BoolVar(&o.allowMissingShards, "allow-missing-shards", false,
		"continue past damaged or missing files, and list the shards and days that the node lacks")
	cmd.Flags().BoolVar(&o.archiveLost, "archive-lost", false, archiveLostHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return restoreBackup(cmd, location{args[0], flags, p}, o)
	}
	return cmd
}

func restoreBackup(cmd *cobra.Command, source location, o restoreOptions) (err error) {
	if source, err = source.chooseBackup(cmd); err != nil {
		return err
	}
	switch incremental, err := source.openIncremental(cmd.Context()); {
	case err != nil:
		return err
	case incremental != nil && o.allowMissingShards:
		return restoreFrom(cmd, source, incremental.Unchecked(cmd.Context()), o)
	case incremental != nil:
		return restoreFrom(cmd, source, incremental.Reader(cmd.Context()), o)
	}
	file, err := source.openFile(cmd)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	from, err := backupfile.Open(file)
	if err != nil {
		return err
	}
	if o.allowMissingShards {
		return restoreFrom(cmd, source, from.Unchecked(), o)
	}
	return restoreFrom(cmd, source, from, o)
}

func restoreFrom(cmd *cobra.Command, source location, from outbound.BackupReader, o restoreOptions) error {
	b := from.Backup()
	if o.samplesOnly {
		b.Documents = nil
	}
	s, err := settingsFor(source.flags, source.program, b)
	if err != nil {
		return err
	}
	taken, err := metric.TimestampOf(b.TakenAt)
	if err != nil {
		return err
	}
	to, err := createNode(s, b.ClusterID, inherited{b.Retention, b.Documents}, taken)
	if err != nil {
		return err
	}
	losses, err := restoreShards(cmd, from, to, o)
	if err != nil {
		return errors.Join(err, to.discard())
	}
	printWarning(cmd, b)
	if to.state.Blueprint().Shards != b.Placement {
		cmd.PrintErrln("Warning: resharding discards the idempotency keys, " +
			"so a write from before the backup counts twice if its client retries it.")
	}
	if err := describe(cmd.OutOrStdout(), source.String(), b); err != nil {
		return err
	}
	if losses != "" {
		if _, err := fmt.Fprint(cmd.OutOrStdout(), "Not all of that could be restored:\n", losses); err != nil {
			return err
		}
	}
	return printStartCommand(cmd.OutOrStdout(), to)
}

// restoreShards fills the node, and returns a line for each thing that it lacks.
func restoreShards(
	cmd *cobra.Command, from outbound.BackupReader, to *nodeBuilder, o restoreOptions,
) (losses string, err error) {
	_, size := totalsOf(from.Backup())
	p := cli.NewProgress(cmd.ErrOrStderr(), size)
	defer p.End()
	from = progressReader{from, p}
	placement := to.state.Blueprint().Shards
	if o.allowMissingShards {
		salvaging := &salvagingBuilder{nodeBuilder: to, archiveLost: o.archiveLost}
		err = backup.Restore(cmd.Context(), from, salvaging, placement)
		return salvaging.losses, err
	}
	err = backup.Restore(cmd.Context(), from, to, placement)
	if fault.KindOf(err) == fault.Corrupt {
		err = fmt.Errorf("%w; try another backup, or go on without what is damaged with --allow-missing-shards", err)
	}
	return "", err
}

// settingsFor returns the settings for a new node. Unset options are taken from the cluster that b describes.
func settingsFor(flags map[string]string, program Program, b outbound.Backup) (Settings, error) {
	s, err := program.Settings(flags)
	if err != nil {
		return s, err
	}
	if onDisk := "duckdb"; s.Storage != onDisk {
		return s, fault.Field("STORAGE", "is "+s.Storage, onDisk)
	}
	if !s.IsSet("SHARDS") {
		s.Shards = b.Placement.Count()
		if !s.IsSet("METRIC_SPREAD") {
			s.MetricSpread = b.Placement.Spread()
		}
	}
	if s.Shards == b.Placement.Count() && min(s.MetricSpread, s.Shards) == b.Placement.Spread() {
		s.ShardMap = b.Placement.Version() // so that the shards are taken over as they are
	}
	if !s.IsSet("REPLICATION_FACTOR") {
		s.ReplicationFactor = b.ReplicationFactor
	}
	return s, nil
}

// printStartCommand prints how to start the new node.
func printStartCommand(out io.Writer, node *nodeBuilder) error {
	if a := node.state.Archive(); a.Enabled() {
		_, err := fmt.Fprintf(out, "The new cluster only reads the archive at %q. "+
			"If that store is lost, raftmetrics archive detach gives it up. "+
			"Once the old cluster is gone for good, run: raftmetrics archive adopt\n", a.URL)
		if err != nil {
			return err
		}
	}
	start := "raftmetrics --data-dir " + node.dir.Path()
	if node.settings.IsSet("NODE_ID") {
		start += " --node-id " + node.settings.NodeID
	}
	_, err := fmt.Fprintf(out, "%s is a node of a new cluster, %s. Start it: %s\n",
		node.dir.Path(), node.state.Blueprint().ClusterID, start)
	return err
}
