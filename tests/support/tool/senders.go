package tool

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// Senders returns the commands that run the programs of docs/tutorials/send, by language, for a package in tests.
func Senders(t *testing.T) map[string][]string {
	t.Helper()
	folder, err := filepath.Abs("../../docs/tutorials/send")
	if err != nil {
		t.Fatal(err)
	}
	built := filepath.Join(t.TempDir(), "send")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", built, filepath.Join(folder, "send.go"))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return map[string][]string{
		"Python":     {Find(t, "python3", "python3"), filepath.Join(folder, "send.py")},
		"JavaScript": {Find(t, "node", "nodejs"), "--no-warnings", filepath.Join(folder, "send.mjs")},
		"Go":         {built},
	}
}
