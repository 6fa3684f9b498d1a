package faults

import (
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// operation is what the enumeration tells apart about calls.
type operation struct {
	op   fleet.Op
	kind string // of the file
}

// observer sees each operation before it runs, while no other one begins. The call fails with the result unless that
// is 0.
type observer func(operation, *volume) syscall.Errno

// disk is the hook of all processes that use one directory tree. It is safe for concurrent use.
type disk struct {
	root    string
	ignored string // fsyncs have no effect on the kinds of file with this prefix

	mu struct {
		sync.Mutex
		volume   *volume // nil once closed
		observer observer
	}
}

func openDisk(root, ignored string) *disk {
	d := &disk{root: root, ignored: ignored}
	d.mu.volume = openVolume(root)
	return d
}

func (d *disk) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.volume.close()
	d.mu.volume = nil
}

// observe replaces the observer, which may be nil.
func (d *disk) observe(o observer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.observer = o
}

func (d *disk) syncedImage() image {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.volume.syncedImage()
}

func (d *disk) hook(call fleet.Call) (errno syscall.Errno) {
	path, err := filepath.Rel(d.root, call.Path)
	if err != nil {
		panic(err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	v, kind := d.mu.volume, kindOf(path)
	if v == nil {
		return 0
	}
	if d.mu.observer != nil {
		errno = d.mu.observer(operation{call.Op, kind}, v)
	}
	if call.Op != fleet.OpSync && call.Op != fleet.OpWrite {
		return errno
	}
	switch n := v.lookup(call.Path); {
	case n == nil:
	case call.Op == fleet.OpWrite && errno == 0:
		n.markDirty(int(call.Offset), int(call.Length))
	case call.Op == fleet.OpSync && errno != 0:
		n.failSync()
	case call.Op == fleet.OpSync && (d.ignored == "" || !strings.HasPrefix(kind, d.ignored)):
		v.sync(n)
	}
	return errno
}
