package testseed

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// folder is the package under test. It is found before any test can change the working directory.
var folder = packageFolder()

// Command returns a shell command for the repository's root. It runs the tests that match the pattern with this seed,
// and with the variables and flags of this run.
func Command(seed uint64, pattern string) string {
	words := []string{fmt.Sprint("SEED=", seed)}
	for _, name := range []string{"CASES", "LONG"} {
		if value := os.Getenv(name); value != "" {
			words = append(words, name+"="+quote(value))
		}
	}
	words = append(words, "go test", quote(folder), "-timeout 0 -run", quote(pattern))
	if tier.HasRaceDetector() {
		words = append(words, "-race")
	}
	flag.Visit(func(f *flag.Flag) {
		// The go command sets the flags of package testing, and package property sets those of rapid.
		isOwn := !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "rapid.")
		if isOwn || f.Name == "test.short" {
			words = append(words, "-"+strings.TrimPrefix(f.Name, "test.")+"="+quote(f.Value.String()))
		}
	})
	return strings.Join(words, " ")
}

// topLevelOf returns a pattern for the whole test, because a subtest may depend on the subtests before it.
func topLevelOf(tb testing.TB) string {
	tb.Helper()
	name, _, _ := strings.Cut(tb.Name(), "/")
	return "^" + name + "$"
}

var plainWord = regexp.MustCompile(`^[\w./,=-]+$`)

func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// packageFolder returns the working directory, relative to the directory with go.mod.
func packageFolder() string {
	own, err := os.Getwd()
	if err != nil {
		return "."
	}
	for root := own; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return "." + strings.TrimPrefix(own, root)
		}
	}
	return own
}
