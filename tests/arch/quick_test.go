package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// selection is what one go test of a make target runs.
type selection struct {
	run, skip *regexp.Regexp // nil: no such flag
	folders   []string
	short     bool
}

// selectionsOf returns those of make targets, for this machine's architecture.
func selectionsOf(t *testing.T, targets ...string) (selections []selection) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "make", append([]string{"--dry-run"}, targets...)...)
	cmd.Dir = root(t)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=") // not those of the make that runs this test
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("make --dry-run %s: %v", targets, err)
	}
	for line := range strings.Lines(string(out)) {
		if !strings.Contains(line, " test ") || strings.Contains(line, "GOARCH=") {
			continue
		}
		s := selection{short: strings.Contains(line, " -short ")}
		for words := strings.Fields(line); len(words) > 0; words = words[1:] {
			switch word := words[0]; {
			case word == "-run":
				s.run = regexp.MustCompile(strings.Trim(words[1], "'"))
			case word == "-skip":
				s.skip = regexp.MustCompile(strings.Trim(words[1], "'"))
			case strings.HasPrefix(word, "./"):
				s.folders = append(s.folders, strings.TrimPrefix(word, "./"))
			}
		}
		selections = append(selections, s)
	}
	return selections
}

func (s selection) has(folder, name string) bool {
	return slices.Contains(s.folders, folder) && (s.run == nil || s.run.MatchString(name)) &&
		(s.skip == nil || !s.skip.MatchString(name))
}

// TestPromisesHaveQuickTests looks for the tests that CONTRIBUTING.md names by promise: make test must run each.
func TestPromisesHaveQuickTests(t *testing.T) {
	selections := selectionsOf(t, "test")
	cell := regexp.MustCompile("((?:`Test\\w+`[ ,and]*)+) in `([\\w/]+)`")
	found := 0
	for _, m := range cell.FindAllStringSubmatch(read(t, "CONTRIBUTING.md"), -1) {
		folder := m[2]
		for _, name := range regexp.MustCompile(`Test\w+`).FindAllString(m[1], -1) {
			found++
			isSelected := slices.ContainsFunc(selections, func(s selection) bool { return s.has(folder, name) })
			if !isSelected || !runsQuickly(t, folder, name) {
				t.Errorf("%s in %s is not there, or make test skips it", name, folder)
			}
		}
	}
	if found < 15 {
		t.Errorf("found %d tests, want those of all promises", found)
	}
}

// TestEachPackageRunsOnce counts the steps of .ci/run that run all tests of a package, apart from the race detector and
// emulation.
func TestEachPackageRunsOnce(t *testing.T) {
	targets := []string{"test-discovery", "test-collector", "test-failover"} // of .ci/long
	for _, m := range regexp.MustCompile(`(?m)^\tstep .* make (cover|test\S*)$`).FindAllStringSubmatch(
		read(t, ".ci/run"), -1) {
		targets = append(targets, m[1])
	}
	selections := selectionsOf(t, targets...)
	for _, p := range listPackages(t) {
		if len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 {
			continue
		}
		layer, _, _ := strings.Cut(p.rel(), "/")
		runs := map[bool]int{}
		for _, s := range selections {
			if s.has(p.rel(), "TestAny") || s.has(layer+"/...", "TestAny") {
				runs[s.short]++
			}
		}
		if max(runs[true], runs[false]) != 1 {
			t.Errorf("%s runs %d times with -short and %d without, want one or both forms once",
				p.rel(), runs[true], runs[false])
		}
	}
}

func TestEveryPartOfCIRuns(t *testing.T) {
	script := read(t, ".ci/run")
	var parts []string
	for _, m := range regexp.MustCompile(`(?m)^part_(\w+)\(\)`).FindAllStringSubmatch(script, -1) {
		parts = append(parts, m[1])
	}
	if want := "parts=(" + strings.Join(parts, " ") + ")"; !strings.Contains(script, want) {
		t.Errorf(".ci/run lacks %s", want)
	}
	workflow := read(t, ".github/workflows/ci.yml")
	if want := "part: [" + strings.Join(parts, ", ") + "]"; !strings.Contains(workflow, want) {
		t.Errorf("ci.yml lacks %s", want)
	}
}

// runsQuickly reports whether a folder has a test of this name that does not start by skipping under -short.
func runsQuickly(t *testing.T, folder, name string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root(t), folder, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, body, here := strings.Cut(string(content), "\nfunc "+name+"(t *testing.T) {\n"); here {
			return !strings.HasPrefix(body, "\tnodetest.Long(t)")
		}
	}
	return false
}
