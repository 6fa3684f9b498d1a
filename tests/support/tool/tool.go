// Package tool provides what tests need of the machine, such as third-party programs, and skips the tests that this
// machine cannot run.
package tool

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
)

// Find returns the path of command, which Debian has in a package. Without it the test is skipped, or fails where CI is
// true.
func Find(t *testing.T, command, debianPackage string) (path string) {
	t.Helper()
	path, err := exec.LookPath(command)
	require(t, err, command, debianPackage)
	return path
}

// File is Find for a library at a fixed path.
func File(tb testing.TB, path, debianPackage string) string {
	tb.Helper()
	_, err := os.Stat(path)
	require(tb, err, path, debianPackage)
	return path
}

// NeedLinux skips the test on other systems, and says what it needs Linux for.
func NeedLinux(tb testing.TB, purpose string) {
	tb.Helper()
	if runtime.GOOS != "linux" {
		tb.Skip("needs Linux for " + purpose)
	}
}

// PublicTempDir returns a temporary directory that all users can enter. It is in /tmp, because TMPDIR may be private.
func PublicTempDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("/tmp", "raftmetrics-test-") //nolint:usetesting // TempDir is in TMPDIR
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Error(err)
		}
	})
	if err := os.Chmod(dir, 0o755); err != nil {
		tb.Fatal(err)
	}
	return dir
}

func require(tb testing.TB, err error, name, debianPackage string) {
	tb.Helper()
	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		tb.Fatalf("there is no %s; install Debian's package %s", name, debianPackage)
	default:
		tb.Skipf("%s is not installed; Debian has it in the package %s", name, debianPackage)
	}
}
