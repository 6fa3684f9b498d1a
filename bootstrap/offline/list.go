package offline

import (
	"cmp"
	"errors"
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
		Use:   "list PLACE",
		Short: "list the backups in a directory or in S3",
		Long: "PLACE is a directory or s3://bucket/prefix. The list has the incremental backups of all clusters there, " +
			"and the tar files, oldest first. It needs no server, and reads only manifests; " +
			"`backup verify` checks the data.",
	}
	flags := cli.AddOptions(cmd, p.Options())
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return listBackups(cmd, location{args[0], flags, p}) }
	return cmd
}

// listedBackup is a row of the list.
type listedBackup struct {
	name    string
	at      time.Time
	kind    string
	samples any // nil if it is unknown
	size    any
}

// listBackups fails after the list if a manifest is unreadable.
func listBackups(cmd *cobra.Command, place location) error {
	store, err := place.openStore()
	if err != nil {
		return err
	}
	var rows []listedBackup
	var unreadable error
	err = store.List(cmd.Context(), "", func(o outbound.ObjectInfo) error {
		if strings.HasSuffix(o.Name, ".tar") {
			rows = append(rows, listedBackup{name: o.Name, at: o.Modified, kind: "tar", size: show.Bytes(o.Bytes)})
		}
		if !backupfile.IsManifestName(o.Name) {
			return nil
		}
		switch stored, err := backupfile.OpenIncremental(cmd.Context(), store, o.Name); {
		case err == nil:
			samples, size := totalsOf(stored.Backup())
			rows = append(rows, listedBackup{
				name:    o.Name,
				at:      stored.Backup().TakenAt,
				kind:    "incremental",
				samples: samples,
				size:    show.Bytes(size),
			})
		case fault.KindOf(err) != fault.NotFound: // or it was pruned meanwhile
			rows = append(rows, listedBackup{name: o.Name, at: o.Modified, kind: "unreadable"})
			unreadable = cmp.Or(unreadable, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(rows) == 0 {
		cmd.PrintErrln(store.URL(), "has no backups.")
		return nil
	}
	slices.SortFunc(
		rows,
		func(a, b listedBackup) int { return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.name, b.name)) },
	)
	table := show.Table{Columns: []string{"time", "kind", "samples", "size", "backup"}}
	for _, row := range rows {
		table.Add(row.at, row.kind, row.samples, row.size, store.URL()+"/"+row.name)
	}
	return errors.Join(table.Text(cmd.OutOrStdout()), unreadable)
}
