package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// waitAfterKill bounds the wait for the pipes of an exited process.
const waitAfterKill = 5 * time.Second

// stderrBytesMax bounds how much of a process's standard error is kept.
const stderrBytesMax = 4 << 10

// sandbox is a process that runs statements. Its owner must call end.
type sandbox struct {
	cmd         *exec.Cmd
	messages    *wire.Writer
	requests    *wire.RequestReader
	requestPipe *os.File
	result      *os.File
	stderr      prefixBuffer

	caller    string    // of its statements
	expires   time.Time // from when it gets no more of them; zero before the first
	peakBytes int64     // during the last one
	idleBytes int64     // charged to the account of the pool
}

// startSandbox starts a process, which prepares for a statement in the background.
func startSandbox(setup wire.Setup) (_ *sandbox, err error) {
	program, err := executablePath()
	if err != nil {
		return nil, fmt.Errorf("find the program for a statement: %w", err)
	}
	//nolint:gosec,noctx // this program itself, and the process outlives the statement
	s := &sandbox{cmd: exec.Command(program, Command)}
	// The container's limits cannot be read in the sandbox. Go's runtime would use all CPUs of the host, and DuckDB
	// would fail to open /proc/self/cgroup, which it skips only for these variables.
	s.cmd.Env = []string{
		"GOMAXPROCS=" + strconv.Itoa(max(2, setup.Threads)),
		"SLURM_CPUS_ON_NODE=" + strconv.Itoa(setup.Threads),
		"SLURM_MEM_PER_NODE=" + strconv.FormatInt(setup.ProcessBytesMax>>20, 10) + "M",
	}
	if err := s.start(); err != nil {
		s.closePipes()
		return nil, fmt.Errorf("start a process for the statement: %w", err)
	}
	_ = s.messages.Send(setup) // if the process has already exited, sending the statement fails too
	return s, nil
}

func (s *sandbox) start() (err error) {
	var requests, result *os.File // the write ends, which the process inherits
	defer func() { _, _ = requests.Close(), result.Close() }()
	if s.requestPipe, requests, err = os.Pipe(); err != nil {
		return err
	}
	if s.result, result, err = os.Pipe(); err != nil {
		return err
	}
	s.cmd.Dir = "/"
	s.cmd.ExtraFiles, s.cmd.Stdout, s.cmd.Stderr = []*os.File{requests}, result, &s.stderr
	s.cmd.WaitDelay = waitAfterKill
	messages, err := s.cmd.StdinPipe()
	if err != nil {
		return err
	}
	s.messages = wire.NewWriter(messages)
	s.requests = wire.NewRequestReader(s.requestPipe)
	return s.cmd.Start()
}

// begin sends a statement. The first one assigns the process to its caller.
func (s *sandbox) begin(ctx context.Context, caller string, start wire.Start) error {
	if s.expires.IsZero() {
		s.caller = caller
		s.expires = time.Now().Add(reuseMax)
	}
	defer context.AfterFunc(ctx, s.kill)() // a long statement does not fit into the pipe
	return s.messages.Send(start)
}

// isReusableAfter reports whether the process may run another statement. Only a mistake in the last one is a harmless
// failure.
func (s *sandbox) isReusableAfter(o *wire.Outcome) bool {
	harmless := !o.Failed || o.Kind == fault.Invalid || o.Kind == fault.NotFound
	return harmless && s.caller != "" && s.peakBytes <= IdleProcessBytesMax
}

// kill kills the process, unless it has already exited.
func (s *sandbox) kill() { _ = s.cmd.Process.Kill() }

// end kills the process unless it has exited, and returns how it ended.
func (s *sandbox) end() error {
	defer s.closePipes()
	s.kill()
	return s.cmd.Wait()
}

func (s *sandbox) closePipes() { _ = errors.Join(s.requestPipe.Close(), s.result.Close()) } // read-only

// prefixBuffer keeps the first bytes written to it.
type prefixBuffer struct{ text []byte }

// Write implements io.Writer.
func (h *prefixBuffer) Write(b []byte) (int, error) {
	h.text = append(h.text, b[:min(len(b), stderrBytesMax-len(h.text))]...)
	return len(b), nil
}

// isOutOfMemory reports whether the Go or C++ runtime aborted the process for lack of memory.
func (h *prefixBuffer) isOutOfMemory() bool {
	return bytes.Contains(h.text, []byte("out of memory")) ||
		bytes.Contains(h.text, []byte("cannot allocate memory")) ||
		bytes.Contains(h.text, []byte("bad_alloc"))
}
