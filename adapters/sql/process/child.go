package process

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Command is the argument that makes the program run as a child process for statements.
const Command = "run-statement"

// requestsFD is the file descriptor for messages to the node. Standard output carries the result.
const requestsFD = 3

// IsChild reports whether the program was started by an Engine.
func IsChild(args []string) bool { return len(args) == 1 && args[0] == Command }

// RunChild sandboxes the process, and runs statements until the node ends it. It returns the exit code.
func RunChild() int {
	requests := os.NewFile(requestsFD, "requests")
	if requests == nil {
		return failed(errors.New("this command is only for the server itself"))
	}
	go exitWithNode()
	c := &child{from: wire.NewReader(os.Stdin), to: wire.NewRequestWriter(requests)}
	var setup wire.Setup
	if err := c.from.Receive(&setup); err != nil {
		return failed(err)
	}
	if err := limitProcess(setup); err != nil {
		return failed(err)
	}
	missing := confine()
	db, err := duck.Open(duck.Options{
		MemoryBytesMax: setup.MemoryBytesMax, Threads: setup.Threads, Output: "/dev/stdout",
		BorrowBytesMax: (ResidentFactor - 1) * setup.MemoryBytesMax, // watchMemory decides whether it may keep them
	})
	if err != nil {
		return failed(err)
	}
	for {
		var start wire.Start
		if err := c.from.Receive(&start); err != nil {
			return failed(err)
		}
		outcome := outcomeOf(db.Run(start, c))
		outcome.SandboxMissing = missing
		if err := c.to.Send(wire.Request{Done: outcome}); err != nil {
			return failed(err)
		}
	}
}

func failed(err error) int {
	_, _ = fmt.Fprintln(os.Stderr, "run a statement:", err)
	return 1
}

// outcomeOf returns how a statement ended.
func outcomeOf(err error) *wire.Outcome {
	if err == nil {
		return &wire.Outcome{}
	}
	e := fault.From(err)
	o := &wire.Outcome{Failed: true, Kind: e.Kind(), Code: e.Code(), Message: e.Message(), Position: tree.PositionOf(e)}
	if e.Kind() == fault.Internal {
		o.Message = err.Error()
	}
	o.Message = fault.Shorten(o.Message) // DuckDB quotes whole values
	return o
}

// child requests tables from the node.
type child struct {
	from *wire.Reader
	to   *wire.RequestWriter
}

// Do implements duck.Source.
func (c *child) Do(request wire.Request) (wire.Response, error) {
	if err := c.to.Send(request); err != nil {
		return wire.Response{}, err
	}
	return c.from.ReceiveResponse()
}

// exitWithNode exits the process once the node's end of standard input is closed. The node closes it to cancel the
// statement, and the kernel does when the node exits.
func exitWithNode() {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(os.Stdin.Fd())}}, -1) // with no events, this waits only for hangup
		if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			os.Exit(1)
		}
	}
}
