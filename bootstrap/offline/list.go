package offline

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func listCommand(p Program) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list PLACE",
		Aliases: []string{"ls"},
		Short:   "list the backups in a directory or in S3",
		Long: "PLACE is a directory or s3://bucket/prefix. The list has the incremental backups of all clusters there, " +
			"and the tar files, oldest first. It needs no server, and reads only manifests; " +
			"`backup verify` checks the data.",
	}
	flags := cli.AddOptions(cmd, p.Options())
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return listBackups(cmd, location{args[0], flags, p}) }
	return cmd
}

// listedBackup is a backup in a directory or under a prefix.
type listedBackup struct {
	url        string
	at         time.Time // of the file's last change, until the manifest is read
	kind       string
	cluster    string // "" if it is unknown
	samples    any    // nil if it is unknown
	size       any
	unreadable error
}

const kindTar = "tar"

func (l *listedBackup) setManifest(b outbound.Backup) {
	samples, size := totalsOf(b)
	l.at = b.TakenAt
	l.cluster = b.ClusterID
	l.samples = samples
	l.size = show.Bytes(size)
}

func compareAge(a, b listedBackup) int { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.url, b.url)) }

// findBackups returns the backups in a store. It reads the manifests of the incremental ones.
func findBackups(ctx context.Context, store outbound.ObjectStore) (found []listedBackup, err error) {
	err = store.List(ctx, "", func(o outbound.ObjectInfo) error {
		b := listedBackup{url: store.URL() + "/" + o.Name, at: o.Modified}
		if strings.HasSuffix(o.Name, ".tar") {
			b.kind = kindTar
			b.size = show.Bytes(o.Bytes)
			found = append(found, b)
		}
		if !backupfile.IsManifestName(o.Name) {
			return nil
		}
		switch stored, err := backupfile.OpenIncremental(ctx, store, o.Name); {
		case err == nil:
			b.kind = "incremental"
			b.setManifest(stored.Backup())
		case fault.KindOf(err) == fault.NotFound: // It was pruned meanwhile.
			return nil
		default:
			b.kind = "unreadable"
			b.unreadable = err
		}
		found = append(found, b)
		return nil
	})
	return found, err
}

// listBackups fails after the list if a manifest is unreadable.
func listBackups(cmd *cobra.Command, place location) error {
	store, err := place.openStore()
	if err != nil {
		return err
	}
	found, err := findBackups(cmd.Context(), store)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		cmd.PrintErrln(store.URL(), "has no backups.")
		return nil
	}
	var unreadable error
	for _, b := range found {
		unreadable = cmp.Or(unreadable, b.unreadable)
	}
	return errors.Join(printBackups(cmd.OutOrStdout(), found), unreadable)
}

// printBackups prints a table, oldest first.
func printBackups(out io.Writer, backups []listedBackup) error {
	table := show.Table{Columns: []string{"time", "kind", "samples", "size", "backup"}}
	for _, b := range slices.SortedFunc(slices.Values(backups), compareAge) {
		table.Add(b.at, b.kind, b.samples, b.size, b.url)
	}
	return table.Text(out)
}
