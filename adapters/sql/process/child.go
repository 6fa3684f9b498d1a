package process

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/adapters/sql/duck"
	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Command is the argument with which the program runs as the process of one statement.
const Command = "run-statement"

// asksFile is the file descriptor for messages to the node. Standard output is for the result.
const asksFile = 3

// IsChild reports whether the program was started by an Engine.
func IsChild(args []string) bool { return len(args) == 1 && args[0] == Command }

// RunChild locks the process in, opens DuckDB, waits for a statement and runs it. It returns the exit code.
func RunChild() int {
	asks := os.NewFile(asksFile, "asks")
	if asks == nil {
		return failed(errors.New("this command is only for the server itself"))
	}
	go exitWithNode()
	c := &child{from: wire.NewReader(os.Stdin), to: wire.NewWriter(asks)}
	var setup wire.Setup
	if err := c.from.Receive(&setup); err != nil {
		return failed(err)
	}
	if err := limitProcess(setup); err != nil {
		return failed(err)
	}
	missing := fence()
	// The database is not closed: the end of the process frees it faster.
	db, err := duck.Open(duck.Options{
		MemoryBytesMax: setup.MemoryBytesMax, Threads: setup.Threads, Output: "/dev/stdout",
	})
	if err != nil {
		return failed(err)
	}
	var start wire.Start
	if err := c.from.Receive(&start); err != nil {
		return failed(err)
	}
	outcome := outcomeOf(db.Run(start, c))
	outcome.Unfenced = missing
	if err := c.to.Send(wire.Request{Done: outcome}); err != nil {
		return failed(err)
	}
	return 0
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
	o := &wire.Outcome{Failed: true, Kind: e.Kind(), Code: e.Code(), Message: e.Message(), Position: duck.PositionOf(e)}
	if e.Kind() == fault.Internal {
		o.Message = err.Error()
	}
	return o
}

// child asks the node for the tables.
type child struct {
	from *wire.Reader
	to   *wire.Writer
}

// Do implements duck.Source.
func (c *child) Do(request wire.Request) (wire.Response, error) {
	if err := c.to.Send(request); err != nil {
		return wire.Response{}, err
	}
	return c.from.ReceiveResponse()
}

// exitWithNode ends the process once the node has closed its side of standard input: it closes it when the statement is
// to end, and the system does when the node has ended.
func exitWithNode() {
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(os.Stdin.Fd())}}, -1) // without events it waits for the end only
		if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			os.Exit(1)
		}
	}
}
