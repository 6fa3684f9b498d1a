package offline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const manifestHelp = "A directory or s3://bucket/prefix stands for the newest backup in it; " +
	"`backup list` shows the names of the others."

// openStore returns the store of a location that is a directory or a prefix.
func (l location) openStore() (_ outbound.ObjectStore, err error) {
	switch scheme := objectstore.Scheme(l.name); {
	case scheme == "s3":
		stores, err := l.program.Stores(l.flags)
		if err != nil {
			return nil, err
		}
		return stores.Open(l.name)
	case scheme != "", l.name == "", l.name == standardStream, strings.HasPrefix(l.name, "s3:"):
		return nil, fault.Field(
			"the argument",
			"is no place for incremental backups",
			"a directory or s3://bucket/prefix",
		)
	}
	return openDirectory(l.name)
}

func openDirectory(name string) (outbound.ObjectStore, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	return objectstore.Open(absolute, objectstore.Options{})
}

// openIncremental returns the incremental backup whose manifest the location names, or nil if it names none.
func (l location) openIncremental(ctx context.Context) (_ *backupfile.Incremental, err error) {
	if !strings.HasSuffix(l.name, ".json") {
		return nil, nil
	}
	var store outbound.ObjectStore
	name := filepath.Base(l.name)
	if l.isURL() {
		store, name, err = l.object()
	} else {
		store, err = openDirectory(filepath.Dir(l.name))
	}
	if err != nil {
		return nil, err
	}
	if isTar, err := backupfile.IsTar(ctx, store, name); err != nil || isTar { // A tar file may have any name.
		return nil, err
	}
	return backupfile.OpenIncremental(ctx, store, name)
}

func createIncremental(cmd *cobra.Command, target location, connection cli.ConnectionFlags, keep int) error {
	ctx := cmd.Context()
	store, err := target.openStore()
	if err != nil {
		return err
	}
	server, err := target.program.Server(connection)
	if err != nil {
		return err
	}
	from := client.New(server)
	defer from.Close()
	overview, err := fetchOverview(ctx, from)
	if err != nil {
		return err
	}
	if !target.isURL() {
		if err := lockedfs.Mkdir(target.name, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	p := cli.NewProgress(cmd.ErrOrStderr(), -1)
	p.Step("checking %s", store.URL())
	folder := backupfile.Folder{Store: store, Owner: backupfile.Owner{ClusterID: overview.ID}}
	added, err := folder.Add(ctx, time.Now(), keep, func(base shard.Base, to outbound.BackupWriter) error {
		return fetchIncrement(ctx, from, base, func(increment io.Reader) error {
			return backupfile.CopyIncrement(to, p.Reader(increment), estimating(p, io.Discard, len(overview.Shards)))
		})
	})
	p.End()
	if err != nil {
		return err
	}
	return describeAdded(cmd, added)
}

func fetchIncrement(ctx context.Context, from *client.Client, base shard.Base, use func(io.Reader) error) error {
	request := struct {
		Sealed []string            `json:"sealed,omitempty"`
		Nodes  map[shard.ID]string `json:"nodes,omitempty"`
	}{Nodes: base.Nodes}
	for sum := range base.Sealed {
		request.Sealed = append(request.Sealed, shard.SealedFile{SHA256: sum}.Name())
	}
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode the request: %w", err)
	}
	_, err = from.Do(
		ctx,
		client.Request{Method: http.MethodPost, Path: "/cluster/backup/increment", Body: body},
		use,
	)
	return err
}

func describeAdded(cmd *cobra.Command, added outbound.AddedBackup) error {
	printWarning(cmd, added.Backup)
	if added.Damage != "" {
		cmd.PrintErrln("Warning:", show.Plain(added.Damage))
	}
	if err := describe(cmd.OutOrStdout(), added.URL, added.Backup); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(cmd.OutOrStdout(), "Uploaded %v.\n", show.Bytes(added.UploadedBytes)); err != nil {
		return err
	}
	if added.PruneErr != nil {
		return fault.New(fault.Unavailable, "backup_not_pruned",
			"the backup is complete, but pruning has failed: "+outbound.FaultOf(added.PruneErr).Message())
	}
	return nil
}

// checkIncremental reads all files of a backup. It returns the damaged shards, and prints the first bad file of each.
func checkIncremental(cmd *cobra.Command, from *backupfile.Incremental) (wrong []shard.ID, _ error) {
	_, size := totalsOf(from.Backup())
	p := cli.NewProgress(cmd.ErrOrStderr(), size)
	var causes []string
	err := progressReader{from.Reader(cmd.Context()), p}.EachShard(func(s outbound.BackupShard, data io.Reader) error {
		_, err := io.Copy(io.Discard, data)
		if err != nil && fault.KindOf(err) == fault.Corrupt {
			wrong = append(wrong, s.Shard)
			causes = append(causes, fault.From(err).Message())
			return nil
		}
		return err
	})
	p.End()
	for _, cause := range causes {
		cmd.PrintErrln(show.Plain(cause))
	}
	return wrong, err
}
