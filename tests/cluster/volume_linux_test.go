package cluster

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	volumeBytes = 4 << 30 // of a sparse file

	// shutdownRequest is EXT4_IOC_SHUTDOWN, after which a file system writes nothing more to its device.
	shutdownRequest = 0x8004587d
)

// powerCut says what the kernel has written by itself when the power fails. The values are flags of shutdownRequest.
type powerCut int

const (
	afterJournalCommit powerCut = 1 // all names and other metadata, but no dirty pages
	afterLastSync      powerCut = 2 // nothing
)

var powerCuts = []powerCut{afterLastSync, afterJournalCommit}

// volume is an ext4 file system on a loop device.
type volume struct {
	t     *testing.T
	image string
	path  string
}

// newVolume mounts an empty file system until the test ends.
func newVolume(t *testing.T) *volume {
	t.Helper()
	if err := unix.Access("/dev/loop-control", unix.W_OK); err != nil {
		t.Skip("needs root and loop devices: /dev/loop-control:", err)
	}
	folder := t.TempDir()
	v := &volume{t: t, image: filepath.Join(folder, "image"), path: filepath.Join(folder, "mounted")}
	must(t, errors.Join(os.Mkdir(v.path, 0o700), os.WriteFile(v.image, nil, 0o600), os.Truncate(v.image, volumeBytes)))
	v.run(tool.File(t, "/sbin/mkfs.ext4", "e2fsprogs"), "-q", v.image)
	v.mount()
	t.Cleanup(v.unmount)
	return v
}

func (v *volume) run(program string, args ...string) {
	v.t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		v.t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}

// mount leaves the journal's commits to fsync and to cutPower, in place of one every five seconds.
func (v *volume) mount()   { v.run("mount", "-o", "loop,commit=600", v.image, v.path) }
func (v *volume) unmount() { v.run("umount", v.path) }

// cutPower discards what has not reached the device, and mounts the rest. No process may have a file open.
func (v *volume) cutPower(cut powerCut) {
	v.t.Helper()
	root, err := os.Open(v.path)
	must(v.t, err)
	must(v.t, errors.Join(unix.IoctlSetPointerInt(int(root.Fd()), shutdownRequest, int(cut)), root.Close()))
	v.unmount()
	v.mount()
}

// TestPowerCutsLoseUnsyncedData is the control of TestPowerCuts, which would prove nothing if a cut lost nothing.
func TestPowerCutsLoseUnsyncedData(t *testing.T) {
	tier.Long(t)
	synced, unsynced := bytes.Repeat([]byte("s"), 8192), bytes.Repeat([]byte("u"), 8192)
	for _, cut := range powerCuts {
		v := newVolume(t)
		file, err := os.Create(filepath.Join(v.path, "log"))
		must(t, err)
		_, err = file.Write(synced)
		must(t, errors.Join(err, file.Sync()))
		_, err = file.Write(unsynced)
		must(t, errors.Join(err, file.Close()))
		created := filepath.Join(v.path, "created")
		must(t, os.WriteFile(created, unsynced, 0o600))

		v.cutPower(cut)

		kept, err := os.ReadFile(file.Name())
		must(t, err)
		if !bytes.Equal(kept, synced) {
			t.Errorf("cut %d keeps %d bytes of a file, want the %d synced ones", cut, len(kept), len(synced))
		}
		kept, err = os.ReadFile(created)
		if hasName := err == nil; len(kept) != 0 || hasName != (cut == afterJournalCommit) {
			t.Errorf("cut %d keeps %d bytes of a file that was never synced; reading it gives %v", cut, len(kept), err)
		}
	}
}
