package offline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// backupCommand returns the commands for backups.
func backupCommand(p Program) *cobra.Command {
	var connection cli.ConnectionFlags
	create := &cobra.Command{
		Use: "create FILE", Short: "back up a running cluster to a file",
		Long: "Any node of the cluster can serve the backup. The server keeps running, " +
			"and its clients are not interrupted.\n" + locationHelp + "standard output.",
	}
	incremental := create.Flags().Bool("incremental", false,
		"FILE is a directory or s3://bucket/prefix, which gets only the files that it lacks")
	keep := create.Flags().Int("keep", 0,
		"with --incremental: keep this many of the cluster's manual backups in FILE; default: all")
	create.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case cmd.Flags().Changed("keep") && !*incremental:
			return fault.Field("--keep", "is given for a tar file", "--incremental with it")
		case cmd.Flags().Changed("keep") && *keep < 1:
			return fault.Field("--keep", "is "+strconv.Itoa(*keep), "a number of at least 1")
		case *incremental:
			return createIncremental(cmd, location{args[0], nil, p}, connection, *keep)
		}
		return createBackup(cmd, args[0], connection, p)
	}
	connection.AddTo(create)

	verify := &cobra.Command{
		Use: "verify FILE", Short: "check that a backup is complete and unchanged",
		Long: locationHelp + "standard input.\n" + manifestHelp,
	}
	verifyFlags := cli.AddOptions(verify, p.Options())
	verify.RunE = func(cmd *cobra.Command, args []string) error {
		return verifyBackup(cmd, location{args[0], verifyFlags, p})
	}

	cmd := &cobra.Command{Use: "backup", Short: "create, list, verify and restore backups"}
	cmd.AddCommand(create, listCommand(p), verify, restoreCommand(p))
	return cmd
}

func createBackup(cmd *cobra.Command, path string, connection cli.ConnectionFlags, program Program) error {
	ctx := cmd.Context()
	server, err := program.Server(connection)
	if err != nil {
		return err
	}
	from := client.New(server)
	defer from.Close()
	overview, err := fetchOverview(ctx, from)
	if err != nil {
		return err
	}
	var made outbound.Backup
	target := location{path, nil, program}
	err = target.write(cmd, func(to io.Writer) error {
		return from.Get(ctx, "/cluster/backup", func(from io.Reader) (err error) {
			p := cli.NewProgress(cmd.ErrOrStderr(), -1)
			defer p.End()
			var wrong []shard.ID
			made, wrong, err = backupfile.Check(
				io.TeeReader(p.Reader(from), to),
				estimating(p, to, len(overview.Shards)),
			)
			if err == nil && len(wrong) > 0 {
				err = wrongChecksums(wrong)
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	printWarning(cmd, made)
	if path == standardStream {
		return describe(cmd.ErrOrStderr(), "standard output", made)
	}
	return describe(cmd.OutOrStdout(), path, made)
}

// clusterOverview is what a backup needs of GET /cluster.
type clusterOverview struct {
	ID     string            `json:"cluster_id"`
	Shards []json.RawMessage `json:"shards"`
}

func fetchOverview(ctx context.Context, server *client.Client) (overview clusterOverview, _ error) {
	response, err := server.Fetch(ctx, client.Request{Path: "/cluster"})
	if err != nil {
		return overview, err
	}
	if err := json.Unmarshal(response, &overview); err != nil {
		return overview, fmt.Errorf("read the server's response: %w", err)
	}
	return overview, nil
}

// estimating returns a function to call before each of count shards, which estimates the total size. The size of a
// backup is not known in advance, but shards are about equally large, because series are distributed by hash.
func estimating(p *cli.Progress, to io.Writer, count int) func(shard.ID, int64) {
	begun := int64(0)
	return func(id shard.ID, bytes int64) {
		begun += bytes
		p.Step("shard %v", id)
		p.Expect(begun * int64(count) / (int64(id) + 1))
		outbound.AnnounceSize(to, bytes*int64(count))
	}
}

func printWarning(cmd *cobra.Command, b outbound.Backup) {
	if b.Warning != "" {
		cmd.PrintErrln("Warning:", show.Plain(b.Warning))
	}
}

// totalsOf returns the samples and the size of all shards.
func totalsOf(b outbound.Backup) (samples, bytes int64) {
	for _, s := range b.Shards {
		samples, bytes = samples+s.Samples, bytes+s.TotalBytes()
	}
	return samples, bytes
}

// describe prints a summary of a backup.
func describe(out io.Writer, path string, b outbound.Backup) error {
	samples, bytes := totalsOf(b)
	_, err := fmt.Fprintf(out, "%s: %d shards with %d samples, %.1f MiB; it has all that was acknowledged before %s\n",
		path, len(b.Shards), samples, float64(bytes)/(1<<20), b.TakenAt.Format(time.RFC3339))
	if a := b.Archive; err == nil && a.Enabled() && a.Dropped > archive.DayMin {
		_, err = fmt.Fprintf(out, "The days before %v are not in it, but in the archive at %q.\n", a.Dropped, a.URL)
	}
	return err
}

func wrongChecksums(shards []shard.ID) error {
	names := make([]string, len(shards))
	for i, id := range shards {
		names[i] = id.String()
	}
	return fault.New(fault.Corrupt, "backup_damaged",
		"the data of these shards is not what was written: "+strings.Join(names, ", "))
}

// checkBackup reads a whole backup of either kind, and returns the shards that fail their checksums.
func checkBackup(cmd *cobra.Command, source location) (b outbound.Backup, wrong []shard.ID, err error) {
	incremental, err := source.openIncremental(cmd.Context())
	if err != nil {
		return b, nil, err
	}
	if incremental != nil {
		wrong, err = checkIncremental(cmd, incremental)
		return incremental.Backup(), wrong, err
	}
	file, size, err := source.open(cmd)
	if err != nil {
		return b, nil, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	p := cli.NewProgress(cmd.ErrOrStderr(), size)
	defer p.End()
	return backupfile.Check(p.Reader(file), func(id shard.ID, _ int64) { p.Step("shard %v", id) })
}

func verifyBackup(cmd *cobra.Command, source location) error {
	source, err := source.chooseBackup(cmd)
	if err != nil {
		return err
	}
	b, wrong, err := checkBackup(cmd, source)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%d of %d checksums right\n", len(b.Shards)-len(wrong),
		len(b.Shards)); err != nil {
		return err
	}
	if len(wrong) > 0 {
		return wrongChecksums(wrong)
	}
	printWarning(cmd, b)
	return describe(cmd.OutOrStdout(), source.String(), b)
}

// progressReader is a BackupReader that shows its progress.
type progressReader struct {
	outbound.BackupReader
	progress *cli.Progress
}

// EachShard implements outbound.BackupReader.
func (w progressReader) EachShard(use func(outbound.BackupShard, io.Reader) error) error {
	return w.BackupReader.EachShard(func(s outbound.BackupShard, data io.Reader) error {
		w.progress.Step("shard %v", s.Shard)
		return use(s, w.progress.Reader(data))
	})
}
