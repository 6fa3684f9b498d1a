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

// waitAfterKill bounds the wait for the files of an ended process.
const waitAfterKill = 5 * time.Second

// complaintBytesMax bounds what is kept of the text that a process writes before it fails.
const complaintBytesMax = 4 << 10

// sandbox is a process for one statement. Its owner must call wait.
type sandbox struct {
	cmd       *exec.Cmd
	messages  *wire.Writer
	requests  *os.File
	result    *os.File
	complaint head
}

// startSandbox starts a process, which gets ready for a statement by itself.
func startSandbox(setup wire.Setup) (_ *sandbox, err error) {
	program, err := ownProgram()
	if err != nil {
		return nil, fmt.Errorf("find the program for a statement: %w", err)
	}
	//nolint:gosec,noctx // this program itself, and a spare process outlives its caller
	s := &sandbox{cmd: exec.Command(program, Command)}
	if err := s.start(); err != nil {
		s.closePipes()
		return nil, fmt.Errorf("start a process for the statement: %w", err)
	}
	_ = s.messages.Send(setup) // if the process has ended already, so does the sending of its statement
	return s, nil
}

func (s *sandbox) start() (err error) {
	var requests, result *os.File // the ends that the process writes to, of which it gets its own copies
	defer func() { _, _ = requests.Close(), result.Close() }()
	if s.requests, requests, err = os.Pipe(); err != nil {
		return err
	}
	if s.result, result, err = os.Pipe(); err != nil {
		return err
	}
	s.cmd.Env, s.cmd.Dir = []string{}, "/"
	s.cmd.ExtraFiles, s.cmd.Stdout, s.cmd.Stderr = []*os.File{requests}, result, &s.complaint
	s.cmd.WaitDelay = waitAfterKill
	messages, err := s.cmd.StdinPipe()
	if err != nil {
		return err
	}
	s.messages = wire.NewWriter(messages)
	return s.cmd.Start()
}

// kill ends the process, unless it has ended.
func (s *sandbox) kill() { _ = s.cmd.Process.Kill() }

// wait waits for the end of the process, and returns an error unless its exit code is 0.
func (s *sandbox) wait() error {
	defer s.closePipes()
	return s.cmd.Wait()
}

// discard ends a process that has no statement.
func (s *sandbox) discard() {
	s.kill()
	_ = s.wait() // says that it was killed
}

func (s *sandbox) closePipes() { _ = errors.Join(s.requests.Close(), s.result.Close()) } // only read

// head keeps the first bytes that are written.
type head struct{ text []byte }

// Write implements io.Writer.
func (h *head) Write(b []byte) (int, error) {
	h.text = append(h.text, b[:min(len(b), complaintBytesMax-len(h.text))]...)
	return len(b), nil
}

// isMemory reports whether Go or C++ ended the process because it got no memory.
func (h *head) isMemory() bool {
	return bytes.Contains(h.text, []byte("out of memory")) ||
		bytes.Contains(h.text, []byte("cannot allocate memory")) ||
		bytes.Contains(h.text, []byte("bad_alloc"))
}
