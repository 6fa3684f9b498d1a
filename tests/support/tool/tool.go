// Package tool finds the third-party programs that tests run.
package tool

import (
	"os"
	"os/exec"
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
func File(t *testing.T, path, debianPackage string) string {
	t.Helper()
	_, err := os.Stat(path)
	require(t, err, path, debianPackage)
	return path
}

func require(t *testing.T, err error, name, debianPackage string) {
	t.Helper()
	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatalf("there is no %s; .ci/run installs it with Debian's package %s", name, debianPackage)
	default:
		t.Skipf("SKIPPED: %s is not installed; Debian has it in the package %s", name, debianPackage)
	}
}
