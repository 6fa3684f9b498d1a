package process

import (
	"context"
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// TestSpareRunsOneStatement follows spare processes: one is used, one dies while it waits, and one outlasts the engine.
func TestSpareRunsOneStatement(t *testing.T) {
	e := New(Options{
		MemoryBytesMax: 128 << 20, Threads: 1, Failed: func(err error) { t.Error(err) },
		SandboxIncomplete: func([]string) {},
	})
	run := func() {
		t.Helper()
		s, err := statement.New("SELECT 42 AS n", statement.CSV)
		var result strings.Builder
		err = errors.Join(err, e.RunStatement(t.Context(), s, nil, &result))
		if err != nil || result.String() != "n\n42\n" {
			t.Fatalf("%q %v, want 42", result.String(), err)
		}
	}
	newSpare := func() *sandbox {
		e.startSpare()
		return e.mu.spare
	}

	used := newSpare()
	run()
	if state := used.cmd.ProcessState; state == nil || !state.Success() || len(e.wanted) != 1 {
		t.Errorf("the spare process is in the state %v, want that it ran the statement and another is wanted", state)
	}

	dead := newSpare()
	dead.kill()
	for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
		err = unix.Waitid(unix.P_PID, dead.cmd.Process.Pid, &unix.Siginfo{}, unix.WEXITED|unix.WNOWAIT, nil)
	}
	run()

	last := newSpare()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if err := e.Run(stopped); err != nil || dead.cmd.ProcessState == nil || last.cmd.ProcessState == nil {
		t.Errorf("%v, want the engine to have waited for all of its processes", err)
	}
}
