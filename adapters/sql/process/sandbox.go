package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// waitAfterKill bounds the wait for the pipes of an exited process.
const waitAfterKill = 5 * time.Second

// stderrBytesMax bounds how much of a process's standard error is kept.
const stderrBytesMax = 4 << 10

// sandbox is a process for one statement. Its owner must call wait.
type sandbox struct {
	cmd      *exec.Cmd
	messages *wire.Writer
	requests *os.File
	result   *os.File
	stderr   prefixBuffer
}

// startSandbox starts a process, which prepares for a statement in the background.
func startSandbox(setup wire.Setup) (_ *sandbox, err error) {
	program, err := executablePath()
	if err != nil {
		return nil, fmt.Errorf("find the program for a statement: %w", err)
	}
	//nolint:gosec,noctx // this program itself, and a spare process outlives its caller
	s := &sandbox{cmd: exec.Command(program, Command)}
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
	if s.requests, requests, err = os.Pipe(); err != nil {
		return err
	}
	if s.result, result, err = os.Pipe(); err != nil {
		return err
	}
	s.cmd.Env, s.cmd.Dir = []string{}, "/"
	s.cmd.ExtraFiles, s.cmd.Stdout, s.cmd.Stderr = []*os.File{requests}, result, &s.stderr
	s.cmd.WaitDelay = waitAfterKill
	messages, err := s.cmd.StdinPipe()
	if err != nil {
		return err
	}
	s.messages = wire.NewWriter(messages)
	return s.cmd.Start()
}

// kill kills the process, unless it has already exited.
func (s *sandbox) kill() { _ = s.cmd.Process.Kill() }

// wait waits for the process to exit, and returns an error unless its exit code is 0.
func (s *sandbox) wait() error {
	defer s.closePipes()
	return s.cmd.Wait()
}

// discard kills a process that has no statement.
func (s *sandbox) discard() {
	s.kill()
	_ = s.wait() // reports that it was killed
}

func (s *sandbox) closePipes() { _ = errors.Join(s.requests.Close(), s.result.Close()) } // read-only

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
