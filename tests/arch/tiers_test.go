package arch

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// testSources returns the text of each package's test files, by folder.
func testSources(t *testing.T) map[string]string {
	t.Helper()
	sources := map[string]string{}
	for _, name := range trackedFiles(t) {
		if strings.HasSuffix(name, "_test.go") {
			sources[path.Dir(name)] += read(t, name)
		}
	}
	return sources
}

var (
	function  = regexp.MustCompile(`(?ms)^func (\w+)\([^\n]*?(?:\}$|\{(?: //[^\n]*)?$.*?^\}$)`)
	slowSuite = regexp.MustCompile(`tier\.(Slow|Long)Suite\([^)]*\)`)
	skipsAll  = regexp.MustCompile(`(?m)^\ttier\.(Slow|Long)\(t\)$`)
)

// functionsIn returns the text of each function, by name.
func functionsIn(source string) map[string]string {
	functions := map[string]string{}
	for _, m := range function.FindAllStringSubmatch(source, -1) {
		functions[m[1]] = m[0]
	}
	return functions
}

// TestPromisesHaveQuickTests looks for the tests that CONTRIBUTING.md names by promise: make test must run each.
func TestPromisesHaveQuickTests(t *testing.T) {
	sources := testSources(t)
	cell := regexp.MustCompile("((?:`Test\\w+`[ ,and]*)+) in `([\\w/]+)`")
	found := 0
	for _, m := range cell.FindAllStringSubmatch(read(t, "CONTRIBUTING.md"), -1) {
		folder := m[2]
		functions := functionsIn(sources[folder])
		suite := slowSuite.FindString(functions["TestMain"])
		for _, name := range regexp.MustCompile(`Test\w+`).FindAllString(m[1], -1) {
			found++
			switch {
			case functions[name] == "":
				t.Errorf("%s has no %s", folder, name)
			case skipsAll.MatchString(functions[name]):
				t.Errorf("%s in %s skips itself in make test", name, folder)
			case suite != "" && !strings.Contains(suite, `"`+name+`"`):
				t.Errorf("TestMain in %s must name %s as quick", folder, name)
			}
		}
	}
	if found < 15 {
		t.Errorf("found %d tests, want those of all promises", found)
	}
}

// TestLongTestsHaveAStep checks that .ci/long runs each test that calls tier.Long, by its name or with its package.
func TestLongTestsHaveAStep(t *testing.T) {
	steps := regexp.MustCompile(`(?m)^.*" long .*$`).
		FindAllString(strings.ReplaceAll(read(t, ".ci/long"), "\\\n", ""), -1)
	hasStep := func(folder, name string) bool {
		for _, step := range steps {
			isSelected := !strings.Contains(step, " -run ") || regexp.MustCompile(`\b`+name+`\b`).MatchString(step)
			if isSelected && strings.Contains(step+" ", " ./"+folder+" ") {
				return true
			}
		}
		return false
	}
	found := 0
	for folder, source := range testSources(t) {
		if folder == "tests/arch" || folder == "tests/choose" { // They only quote the call.
			continue
		}
		for name, text := range functionsIn(source) {
			if !strings.HasPrefix(name, "Test") || !strings.Contains(text, "tier.Long") {
				continue
			}
			found++
			if !hasStep(folder, name) {
				t.Errorf("no step of .ci/long runs %s in %s", name, folder)
			}
		}
	}
	if found < 15 {
		t.Errorf("found %d long tests, want all", found)
	}
}

func TestEveryPartOfCIRuns(t *testing.T) {
	for script, workflow := range map[string]string{".ci/run": "ci.yml", ".ci/long": "long.yml"} {
		var parts []string
		for _, m := range regexp.MustCompile(`(?m)^part_(\w+)\(\)`).FindAllStringSubmatch(read(t, script), -1) {
			parts = append(parts, m[1])
		}
		if want := "parts=(" + strings.Join(parts, " ") + ")"; !strings.Contains(read(t, script), want) {
			t.Errorf("%s lacks %s", script, want)
		}
		want := "part: [" + strings.Join(parts, ", ") + "]"
		if !strings.Contains(read(t, ".github/workflows/"+workflow), want) {
			t.Errorf("%s lacks %s", workflow, want)
		}
	}
}
