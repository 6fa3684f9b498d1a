// Package nodetest is the main of test packages that run the real server.
package nodetest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

var binary = flag.String("binary", "", "the server to test; built when empty")

// shared is where all packages build the server for tests: linking it takes long, and go install leaves a binary alone
// that is up to date, which go build does not.
var (
	shared = filepath.Join(moduleRoot(), "bin", "test")
	lock   = filepath.Join(shared, "lock")
)

// moduleRoot returns the directory with go.mod, as seen from the package under test.
func moduleRoot() string {
	const depthMax = 8
	root := "."
	for range depthMax {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return root
		}
		root = filepath.Join(root, "..")
	}
	return "."
}

// Binary returns the path of the server to test, while Run runs.
func Binary() string {
	// go test repeats an earlier result while the files that a test reads are the same. It knows nothing of the server,
	// but Run changes this file.
	_, _ = os.ReadFile(lock)
	return *binary
}

// Run builds the server, with clocks and hangs that tests can set, unless -binary names one, runs the tests, looks for
// goroutines that they left behind, and returns the exit code. The flags must be parsed.
func Run(m *testing.M) int {
	if *binary == "" {
		folder, err := build()
		if err != nil {
			return failed(err)
		}
		defer func() { _ = os.RemoveAll(folder) }() // a leftover in bin harms nothing
		*binary = filepath.Join(folder, "raftmetrics")
	}
	code := m.Run()
	now := time.Now()
	_ = os.Chtimes(lock, now, now) // see Binary
	if err := goleak.Find(); code == 0 && err != nil {
		return failed(err)
	}
	return code
}

// build returns a new folder with the server, which stays as it is when another package builds a newer one.
func build() (folder string, err error) {
	if err := os.MkdirAll(shared, 0o700); err != nil {
		return "", err
	}
	locked, err := os.Create(lock)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, locked.Close()) }()
	if err := syscall.Flock(int(locked.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock, err)
	}
	server, err := filepath.Abs(filepath.Join(shared, "raftmetrics"))
	if err != nil {
		return "", err
	}
	linking := "-ldflags=-s -w"
	if runtime.GOOS == "linux" { // as in the Makefile
		linking += " -extldflags=-Wl,--exclude-libs,ALL,--gc-sections"
	}
	install := exec.Command(
		"go",
		"install",
		"-buildvcs=false",
		"-tags=clockoffset,hangs,pebblegozstd",
		linking,
		"github.com/raftmetrics/raftmetrics",
	)
	install.Env = append(os.Environ(), "GOBIN="+filepath.Dir(server))
	if out, err := install.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the server: %w\n%s", err, out)
	}
	if folder, err = os.MkdirTemp(filepath.Dir(server), "run-"); err != nil {
		return "", err
	}
	return folder, os.Link(server, filepath.Join(folder, "raftmetrics"))
}

func failed(err error) int {
	_, _ = fmt.Fprintln(os.Stderr, err)
	return 1
}
