// Package modules tests the console's logic that needs no page, with the test runner of Node.js.
package modules

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// TestModules runs each *.test.mjs.
func TestModules(t *testing.T) {
	node := tool.Find(t, "node", "nodejs")
	// The test cache knows only the directories and variables that this process reads. Of a directory it keeps the
	// size and time of each file.
	visit := func(_ string, _ fs.DirEntry, err error) error { return err }
	if err := filepath.WalkDir("../../../adapters/httpapi/console/static", visit); err != nil {
		t.Fatal(err)
	}
	seed := strconv.FormatUint(testseed.Get(t), 10)
	for _, file := range list(t, "*.test.mjs") {
		t.Run(file, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, node, "--require", "./globals.cjs", file)
			cmd.Env = append(os.Environ(), "SEED="+seed)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v: %v\n%s", cmd, err, out)
			}
		})
	}
}

func list(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}
