package fleet

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// hangDirectory is where a server with the build tag hangs looks for the steps to block.
func (n *Node) hangDirectory() string {
	return filepath.Join(n.fleet.options.Folder, n.Name+".hangs")
}

// Hang is a step that blocks. It ends with Release, or with the process.
type Hang struct{ path string }

// Hang blocks the next step of a kind. Unless subject is empty, only a step with that subject, such as "shard 1".
func (n *Node) Hang(kind, subject string) (Hang, error) {
	h := Hang{path: filepath.Join(n.hangDirectory(), kind)}
	if err := os.MkdirAll(n.hangDirectory(), 0o700); err != nil {
		return h, err
	}
	if err := os.WriteFile(h.path+".new", []byte(subject), 0o600); err != nil {
		return h, err
	}
	return h, os.Rename(h.path+".new", h.path)
}

// Await waits until a step has blocked.
func (h Hang) Await(ctx context.Context, timeout time.Duration) error {
	return Await(ctx, timeout, func(context.Context) error {
		_, err := os.Stat(h.path + ".hit")
		return err
	})
}

// Release lets the step return, or keeps it from blocking.
func (h Hang) Release() {
	_ = os.Remove(h.path)          // first, so that no other step blocks
	_ = os.Remove(h.path + ".hit") // It is missing if no step has blocked.
}
