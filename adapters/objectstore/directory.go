package objectstore

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// uploadsFolder holds files that are being written. It also keeps a store without objects from being empty.
	uploadsFolder = ".uploads"
	folderMode    = 0o750
	fileMode      = 0o640
	// transferBytes is the most that one system call reads or writes.
	transferBytes = 256 << 10
)

// errNotMounted is the cause of every error of a directory that is missing or empty.
var errNotMounted = errors.New("the directory is missing or empty; is its file system mounted?")

// directory stores each object as a file below root, which it never creates. An empty root is what a missing mount
// leaves, so only Init accepts one.
type directory struct {
	address
	root string
	*watchdog
}

var _ outbound.ObjectStore = (*directory)(nil)

func newDirectory(root string, stallTimeout time.Duration) *directory {
	root = filepath.Clean(root)
	return &directory{address: address(root), root: root, watchdog: newWatchdog(stallTimeout)}
}

func (d *directory) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// Init implements outbound.ObjectStore.
func (d *directory) Init(ctx context.Context) error {
	err := d.call(ctx, func() error {
		err := makeFolder(d.path(uploadsFolder))
		if errors.Is(err, fs.ErrNotExist) {
			return errors.New("the directory does not exist; create or mount it")
		}
		if err != nil {
			return err
		}
		return syncFolder(d.root)
	})
	if err != nil {
		return d.unavailable(ctx, "initialize", "", err)
	}
	return nil
}

// checkMounted returns errNotMounted if the root is missing or empty.
func (d *directory) checkMounted() error {
	root, err := os.Open(d.root)
	if err == nil {
		_, err = root.Readdirnames(1)
		_ = root.Close() // only read
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) {
		return errNotMounted
	}
	return err
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// Open implements outbound.ObjectStore.
func (d *directory) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := d.checkName(name); err != nil {
		return nil, err
	}
	var file *os.File
	err := d.callWithGrace(ctx, readGrace, func() (err error) {
		file, err = os.Open(d.path(name))
		if isAbsent(err) {
			return d.checkMounted()
		}
		return err
	})
	if err != nil {
		return nil, d.unavailable(ctx, "read", name, err)
	}
	if file == nil {
		return nil, d.missing(name)
	}
	return &fileReader{ctx: ctx, store: d, name: name, file: file}, nil
}

// fileReader reads through a buffer of its own, because a call that stalled may still write to it.
type fileReader struct {
	ctx    context.Context //nolint:containedctx // Read has no context
	store  *directory
	name   string
	file   *os.File
	buffer []byte
	unread []byte
	err    error
}

// Read implements io.Reader.
func (r *fileReader) Read(b []byte) (int, error) {
	if len(r.unread) == 0 && r.err == nil {
		r.unread, r.err = r.fill()
	}
	if len(r.unread) == 0 {
		return 0, r.err
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *fileReader) fill() ([]byte, error) {
	if r.buffer == nil {
		r.buffer = make([]byte, transferBytes)
	}
	n := 0
	err := r.store.callWithGrace(r.ctx, readGrace, func() (err error) {
		n, err = r.file.Read(r.buffer)
		return err
	})
	switch {
	case errors.Is(err, io.EOF):
		return nil, io.EOF
	case err != nil:
		return nil, r.store.unavailable(r.ctx, "read", r.name, err)
	}
	return r.buffer[:n], nil
}

// Close implements io.Closer.
func (r *fileReader) Close() error {
	r.store.cleanUp(r.ctx, r.file.Close)
	return nil
}

// List implements outbound.ObjectStore.
func (d *directory) List(ctx context.Context, prefix string, visit func(outbound.ObjectInfo) error) error {
	for folders := []string{"."}; len(folders) > 0; {
		folder := folders[len(folders)-1]
		var objects []outbound.ObjectInfo
		var below []string
		err := d.call(ctx, func() (err error) {
			objects, below, err = d.readFolder(folder, prefix)
			return err
		})
		if err != nil {
			return d.unavailable(ctx, "list", prefix, err)
		}
		folders = append(folders[:len(folders)-1], below...)
		for _, object := range objects {
			if err := visit(object); err != nil {
				return err
			}
		}
	}
	return nil
}

// readFolder returns the objects in folder that begin with prefix, and the folders in it that can hold more.
func (d *directory) readFolder(folder, prefix string) (objects []outbound.ObjectInfo, below []string, err error) {
	entries, err := os.ReadDir(d.path(folder))
	if isAbsent(err) || err == nil && len(entries) == 0 {
		return nil, nil, d.checkMounted()
	}
	if err != nil {
		return nil, nil, err
	}
	for _, entry := range entries {
		name := path.Join(folder, entry.Name())
		matches := strings.HasPrefix(name, prefix) || strings.HasPrefix(prefix, name+"/")
		if !matches || !isName(name) || name == "lost+found" {
			continue
		}
		if entry.IsDir() {
			below = append(below, name)
			continue
		}
		info, err := os.Stat(d.path(name))
		if isAbsent(err) {
			continue // deleted meanwhile
		}
		if err != nil {
			return nil, nil, err
		}
		if info.Mode().IsRegular() && strings.HasPrefix(name, prefix) {
			objects = append(objects, outbound.ObjectInfo{Name: name, Bytes: info.Size(), Modified: info.ModTime()})
		}
	}
	return objects, below, nil
}

// Delete implements outbound.ObjectStore. It also removes the folders that become empty.
func (d *directory) Delete(ctx context.Context, name string) error {
	if err := d.checkName(name); err != nil {
		return err
	}
	err := d.call(ctx, func() error {
		if err := d.prepare(); err != nil {
			return err
		}
		if err := lockedfs.Remove(d.path(name)); err != nil && !isAbsent(err) {
			return err
		}
		for folder := path.Dir(name); folder != "." && lockedfs.Rmdir(d.path(folder)) == nil; {
			folder = path.Dir(folder)
		}
		return nil
	})
	if err != nil {
		return d.unavailable(ctx, "delete", name, err)
	}
	return nil
}

// prepare precedes each change. A store that was copied may lack the uploads folder.
func (d *directory) prepare() error {
	if err := d.checkMounted(); err != nil {
		return err
	}
	return makeFolder(d.path(uploadsFolder))
}

// makeFolder creates a folder, but not its parent, unless it exists.
func makeFolder(name string) error {
	if err := lockedfs.Mkdir(name, folderMode); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// syncFolder makes the entries of a folder durable.
func syncFolder(name string) error {
	folder, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
