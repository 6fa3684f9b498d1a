// Package failover measures what a failure of one node costs the clients behind deploy/haproxy.cfg, and checks that
// links which work stay up. Each node has a network namespace and a file system of its own, so the faults are the
// kernel's. The tests need root; make test-failover runs them.
package failover

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

var (
	binaryFlag  = flag.String("binary", "", "the server to test; without it, all tests are skipped")
	releaseFlag = flag.String("release", "", "the server of the last release")
)

// isolated is the variable that is set once this process has its own network and mounts.
const isolated = "RAFTMETRICS_TEST_ISOLATED"

func TestMain(m *testing.M) {
	flag.Parse()
	if *binaryFlag != "" && os.Getenv(isolated) == "" {
		fmt.Println("enter new namespaces:", isolate())
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// isolate starts this process again in new namespaces, with which everything that it sets up ends. It returns only if
// that fails.
func isolate() error {
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return err
	}
	const setup = `mount -t tmpfs tmpfs /run && ip link set lo up && exec "$0" "$@"`
	args := []string{unshare, "--net", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-c", setup}
	return syscall.Exec(unshare, append(args, os.Args...), append(os.Environ(), isolated+"=true"))
}

func needBinary(t *testing.T) {
	t.Helper()
	if *binaryFlag == "" {
		t.Skip("needs root and minutes; make test-failover runs it")
	}
}

// run executes a command whose arguments have no spaces.
func run(t *testing.T, format string, args ...any) {
	t.Helper()
	words := strings.Fields(fmt.Sprintf(format, args...))
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", words, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
