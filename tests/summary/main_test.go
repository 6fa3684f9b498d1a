package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const examples = `package example

import (
	"testing"
)

func TestPasses(t *testing.T) { t.Log("noise") }
func TestSkips(t *testing.T)  { t.Run("part", func(t *testing.T) { t.Log("noise"); t.Skip("needs root") }) }
func TestFails(t *testing.T)  { t.Run("part", func(t *testing.T) { t.Error("got 1, want 2") }) }
func TestPanics(t *testing.T) { go panic("out of range"); select {} }
`

func TestSummaryOfGoTest(t *testing.T) {
	tier.Slow(t)
	file := filepath.Join(t.TempDir(), "example_test.go")
	f := func(source, tests string, wantPass bool, want string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		err := run([]string{"go", "test", "-C", filepath.Dir(file), "-json", "-vet=off", "-run", tests, file}, &out)
		got := out.String()
		if (err == nil) != wantPass || strings.HasPrefix(got, "ok ") != wantPass {
			t.Errorf("%s: %v\n%s\nwant passed=%v", tests, err, got, wantPass)
		}
		if !strings.Contains(got, want) || strings.Contains(got, "noise") {
			t.Errorf("%s:\n%s\nwant %q, and no output of other tests", tests, got, want)
		}
	}
	f(examples, "Passes|Skips", true, "SKIPPED: needs root\n    command-line-arguments TestSkips/part\n")
	f(examples+`func TestMain(*testing.M) { println("SKIPPED: slow") }`, "Passes", true,
		"SKIPPED: slow\n    command-line-arguments\n")
	f(examples, "Passes|Fails", false, "got 1, want 2\n--- FAIL: TestFails/part")
	f(examples, "Passes|Panics", false, "panic: out of range")
	f(examples+"var _ = missing", "Passes", false, "undefined: missing")
}

func TestVerboseOutputEndsWithTheSkips(t *testing.T) {
	const events = `{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:1: a figure\n"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestB","Output":"    a_test.go:2: needs root\n"}
{"Action":"skip","Package":"p","Test":"TestB"}`
	const want = "    a_test.go:1: a figure\n    a_test.go:2: needs root\nSKIPPED: needs root\n    p TestB\n"
	var out strings.Builder
	if err := run([]string{"sh", "-c", `printf %s "$0"`, events, "-v"}, &out); err != nil || out.String() != want {
		t.Errorf("%q, %v, want %q", &out, err, want)
	}
}
