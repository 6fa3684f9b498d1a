package offline

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/backupfile"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/datadir"
	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	standardStream = "-"
	locationHelp   = "FILE may be s3://bucket/name, with AWS_ENDPOINT_URL and the keys set as for the server, or - for "
)

// location is where a command reads or writes a backup: a path, an s3:// URL, or a standard stream.
type location struct {
	name    string
	flags   map[string]string
	program Program
}

// String names a location that is read.
func (l location) String() string {
	if l.name == standardStream {
		return "standard input"
	}
	return l.name
}

func (l location) isURL() bool { return objectstore.Scheme(l.name) != "" }

// object returns the store and the name of a URL's object. The name is empty for a URL of a whole bucket or prefix.
func (l location) object() (store outbound.ObjectStore, name string, err error) {
	if scheme := objectstore.Scheme(l.name); scheme != "s3" {
		return nil, "", fault.Field("FILE", "is a URL with "+scheme+"://",
			"a path, s3://bucket/name, or - with a pipe to or from another program")
	}
	stores, err := l.program.Stores(l.flags)
	if err != nil {
		return nil, "", err
	}
	if _, err := stores.Open(l.name); err != nil { // so that no message shows a URL with a key in it
		return nil, "", err
	}
	url := l.name
	if slash := strings.LastIndex(url, "/"); slash >= len("s3://") {
		url, name = url[:slash], url[slash+1:]
	}
	store, err = stores.Open(url)
	return store, name, err
}

// write stores what write writes. A file or an object is complete or absent.
func (l location) write(cmd *cobra.Command, write func(io.Writer) error) error {
	switch {
	case l.name == standardStream && cli.IsTerminal(cmd.OutOrStdout()):
		return fault.Field("FILE", "is - while standard output is a terminal", "a pipe or a redirection")
	case l.name == standardStream:
		return write(cmd.OutOrStdout())
	case !l.isURL():
		return backupfile.WriteFile(l.name, write)
	}
	store, name, err := l.object()
	if err != nil {
		return err
	}
	if name == "" {
		return fault.Field("FILE", "names no object", "s3://bucket/name")
	}
	return store.Create(cmd.Context(), name, write)
}

// open returns the backup and its size, which is -1 if it is unknown.
func (l location) open(cmd *cobra.Command) (_ io.ReadCloser, bytes int64, _ error) {
	switch {
	case l.name == standardStream:
		return io.NopCloser(cmd.InOrStdin()), -1, nil
	case !l.isURL():
		return openPath(l.name)
	}
	store, name, err := l.object()
	if err != nil {
		return nil, 0, err
	}
	content, err := store.Open(cmd.Context(), name)
	return content, -1, err
}

func openPath(path string) (file *os.File, bytes int64, err error) {
	if file, err = os.Open(path); err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

// openFile returns the backup as a file, since a restore needs its end first. A stream is copied to a file without a
// name on the disk of the new data directory.
func (l location) openFile(cmd *cobra.Command) (*os.File, error) {
	if l.name != standardStream && !l.isURL() {
		file, _, err := openPath(l.name)
		return file, err
	}
	settings, err := l.program.Settings(l.flags)
	if err != nil {
		return nil, err
	}
	content, _, err := l.open(cmd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = content.Close() }() // only read
	file, err := createSpool(settings.DataDir)
	if err != nil {
		return nil, err
	}
	p := cli.NewProgress(cmd.ErrOrStderr(), -1)
	defer p.End()
	p.Step("reading %v", l)
	_, err = io.Copy(file, p.Reader(content))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("copy the backup to the disk of DATA_DIR: %w", err), file.Close())
	}
	return file, nil
}

// createSpool creates a file that is gone when it is closed. It fails, before a long download, if no node can be
// created in dataDir.
func createSpool(dataDir string) (*os.File, error) {
	dir, err := datadir.Create(dataDir)
	if err != nil {
		return nil, err
	}
	file, err := lockedfs.OpenFile(filepath.Join(dir.Path(), datadir.Scratch), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, errors.Join(err, dir.Discard(), dir.Close())
	}
	if err := errors.Join(dir.Discard(), dir.Close()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
