package model

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// replaceDirectory puts an empty directory in the place of a running node's, as an unmount does. The node must exit
// without writing there, and lose nothing once its own directory is back.
func (w *world) replaceDirectory() error {
	n := pick(w, w.Nodes...)
	if runsRelease(n) {
		return errSkip
	}
	w.notef("%s", n.Name)
	if err := w.healNodes(); err != nil {
		return err
	}
	moved := n.Dir + ".moved"
	must(w.t, os.Rename(n.Dir, moved))
	must(w.t, os.Mkdir(n.Dir, 0o700))
	select {
	case <-n.Process.Exited():
	case <-time.After(*patienceFlag):
		return fmt.Errorf("%s goes on in another directory", n.Name)
	}
	code, _ := n.Process.Wait()
	if code != 1 || !strings.Contains(n.Process.Log(), "is no longer the directory") {
		return fmt.Errorf("%s exits with code %d, want 1 and the cause", n.Name, code)
	}
	w.kill(n)
	if err := os.Remove(n.Dir); err != nil {
		return fmt.Errorf("%s has written to another directory: %w", n.Name, err)
	}
	must(w.t, os.Rename(moved, n.Dir))
	return w.healNodes()
}
