package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// chooseBackup returns the newest backup in a directory or under a prefix, and says which one that is. It returns any
// other location as it is.
func (l location) chooseBackup(cmd *cobra.Command) (location, error) {
	if isFolder, err := l.isFolder(cmd.Context()); err != nil || !isFolder {
		return l, err
	}
	store, err := l.openStore()
	if err != nil {
		return l, err
	}
	found, err := findBackups(cmd.Context(), store)
	if err != nil {
		return l, err
	}
	for i := range found {
		if b := &found[i]; b.kind == kindTar {
			b.unreadable = location{b.url, l.flags, l.program}.identifyTar(cmd, b)
		}
	}
	newest, err := l.newestOf(cmd, found)
	if err != nil {
		return l, err
	}
	cmd.PrintErrf("The newest backup is %s, of %s.\n", show.Plain(newest.url), newest.at.Format(time.RFC3339))
	l.name = newest.url
	return l, nil
}

// isFolder reports whether the location is a directory, or a URL that names no object.
func (l location) isFolder(ctx context.Context) (bool, error) {
	if !l.isURL() {
		info, err := os.Stat(l.name)
		return l.name != standardStream && err == nil && info.IsDir(), nil
	}
	store, name, err := l.object()
	if err != nil || name == "" {
		return true, err
	}
	content, err := store.Open(ctx, name)
	if fault.KindOf(err) == fault.NotFound {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, content.Close()
}

// identifyTar sets the cluster and the time of the tar file at this location. They are at its end, so an object is
// downloaded, unless its name has them too.
func (l location) identifyTar(cmd *cobra.Command, b *listedBackup) error {
	if cluster, at, ok := backupfile.ParseObjectName(l.name); ok && l.isURL() {
		b.cluster = cluster
		b.at = at
		return nil
	}
	content, _, err := l.open(cmd)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // only read
	if file, ok := content.(io.ReadSeeker); ok {
		reader, err := backupfile.Open(file)
		if err == nil {
			b.setManifest(reader.Backup())
		}
		return err
	}
	cmd.PrintErrf("Reading %s to find its time.\n", show.Plain(l.name))
	manifest, _, err := backupfile.Check(content, func(shard.ID, int64) {})
	if err == nil {
		b.setManifest(manifest)
	}
	return err
}

// newestOf returns the newest of the location's backups. If that would be a guess, it lists the candidates and fails.
func (l location) newestOf(cmd *cobra.Command, found []listedBackup) (listedBackup, error) {
	if len(found) == 0 {
		return listedBackup{}, fault.Newf(fault.NotFound, outbound.CodeObjectMissing,
			"%s does not exist, or has no backups", l.name)
	}
	slices.SortFunc(found, compareAge)
	byCluster := map[string]listedBackup{}
	for _, b := range found {
		if b.unreadable != nil {
			cmd.PrintErrln("Warning:", show.Plain(b.url+" is unreadable: "+b.unreadable.Error()))
			continue
		}
		byCluster[b.cluster] = b
	}
	newest := found[len(found)-1]
	var err error
	switch {
	case len(byCluster) == 0:
		return newest, fmt.Errorf("%s has no readable backup", l.name)
	case len(byCluster) > 1:
		err = fmt.Errorf("%s has backups of %d clusters; name one of those above, which are the newest of each",
			l.name, len(byCluster))
	case newest.unreadable != nil:
		err = fmt.Errorf("%s may be the newest backup, and is unreadable; to use the one above, name it", newest.url)
	default:
		return newest, nil
	}
	return newest, errors.Join(err, printBackups(cmd.ErrOrStderr(), slices.Collect(maps.Values(byCluster))))
}
