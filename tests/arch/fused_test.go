package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// exactPackages compute results or stored bytes from floats, and need no C compiler.
var exactPackages = []string{
	"./domain/...", "./application/command", "./adapters/storage/chunk", "./adapters/format/decimal",
}

// fusedAsInPromQL are the lines whose results must equal those of Prometheus' engine on the same machine. It has the
// same expressions, without conversions.
var fusedAsInPromQL = []string{
	"return slope*w.part.Parameter + intercept",
	"weight := rank - math.Floor(rank)",
	"return lower*(1-weight) + upper*weight",
}

// fusedInstruction matches a fused multiply-add in the compiler's listing, with its file and line.
var fusedInstruction = regexp.MustCompile(`\((\S.*\.go):(\d+)\)\s+FN?M(?:ADD|SUB)[DS]\s`)

// TestNoAccidentalFusedMultiplyAdd reads the code for arm64, where Go adds a product without rounding it first, unless
// it is converted. That breaks compensated sums, and makes the replicas of a mixed cluster disagree.
func TestNoAccidentalFusedMultiplyAdd(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a part of the standard library for arm64")
	}
	args := append([]string{"build", "-trimpath=false", "-gcflags=-S"}, exactPackages...)
	build := exec.CommandContext(t.Context(), "go", args...)
	build.Dir = root(t)
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	listing, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("go build: %v\n%s", err, listing[max(0, len(listing)-2000):])
	}
	seen := map[string]bool{}
	for _, match := range fusedInstruction.FindAllStringSubmatch(string(listing), -1) {
		place := match[1] + ":" + match[2]
		if seen[place] {
			continue
		}
		seen[place] = true
		line := sourceLine(t, match[1], match[2])
		has := func(text string) bool { return strings.Contains(line, text) }
		if !has("math.FMA(") && !slices.ContainsFunc(fusedAsInPromQL, has) {
			t.Errorf("%s adds an unrounded product; write that as float64(a * b)\n%s", place, line)
		}
	}
	if len(seen) == 0 {
		t.Error("the listing has no fused instruction, want at least those of math.FMA")
	}
}

func sourceLine(t *testing.T, path, number string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(number)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")[n-1]
}
