// Command summary runs the go test -json in its arguments. It prints the results of packages and the output of
// failures, as go test does, and then the skipped tests with their reasons, which go test shows only among all output.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

func run(command []string, out io.Writer) error {
	if len(command) == 0 {
		return errors.New("usage: summary go test -json PACKAGES")
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = summarize(events, out, slices.Contains(command, "-v"))
	return errors.Join(err, events.Close(), cmd.Wait())
}
