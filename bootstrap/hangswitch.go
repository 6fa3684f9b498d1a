//go:build hangs

package bootstrap

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// hangPollInterval is how often a blocked step looks whether it may return.
const hangPollInterval = 100 * time.Millisecond

// withHangSwitch lets tests block one step, with a file in HANG_DIR that has the name of its kind. The file is empty,
// or holds the subject of the loop. The step blocks where it next reports progress, with all the locks that it holds
// there, and ignores every context. It creates KIND.hit, and returns once that is removed. While that file exists, no
// other step of the kind blocks, not even after a restart.
func withHangSwitch(w progress.Watchdog) progress.Watchdog {
	if directory := os.Getenv("HANG_DIR"); directory != "" {
		return hangSwitch{next: w, directory: directory}
	}
	return w
}

type hangSwitch struct {
	next      progress.Watchdog
	directory string
}

// Watch implements progress.Watchdog.
func (s hangSwitch) Watch(kind hang.Kind, subject string) progress.Loop {
	return hangingLoop{
		Loop: s.next.Watch(kind, subject), path: filepath.Join(s.directory, kind.String()), subject: subject,
	}
}

type hangingLoop struct {
	progress.Loop
	path, subject string
}

// Advance implements progress.Loop.
func (l hangingLoop) Advance() {
	l.Loop.Advance()
	l.blockIfAsked()
}

// End implements progress.Loop.
func (l hangingLoop) End() {
	l.blockIfAsked()
	l.Loop.End()
}

func (l hangingLoop) blockIfAsked() {
	text, err := os.ReadFile(l.path)
	if subject := strings.TrimSpace(string(text)); err != nil || (subject != "" && subject != l.subject) {
		return
	}
	hit := l.path + ".hit"
	file, err := lockedfs.OpenFile(hit, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	for err = file.Close(); err == nil; _, err = os.Stat(hit) {
		time.Sleep(hangPollInterval)
	}
}
