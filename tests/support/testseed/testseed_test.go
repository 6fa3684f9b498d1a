package testseed

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// recorder is a test that has failed or not, and whose log can be read.
type recorder struct {
	testing.TB
	hasFailed bool
	log       strings.Builder
	cleanups  []func()
}

func (r *recorder) Name() string                    { return "TestOuter/inner" }
func (r *recorder) Failed() bool                    { return r.hasFailed }
func (r *recorder) Cleanup(f func())                { r.cleanups = append(r.cleanups, f) }
func (r *recorder) Log(args ...any)                 { fmt.Fprintln(&r.log, args...) }
func (r *recorder) Logf(format string, args ...any) { fmt.Fprintf(&r.log, format+"\n", args...) }

var _ = flag.String("example", "", "a flag of a suite, which the command must repeat")

func TestOnlyAFailurePrintsTheCommand(t *testing.T) {
	t.Setenv("SEED", "42")
	t.Setenv("CASES", "2.5")
	t.Setenv("LONG", "")
	if err := flag.Set("example", "it's *"); err != nil {
		t.Fatal(err)
	}
	logOf := func(hasFailed bool) string {
		r := &recorder{TB: t, hasFailed: hasFailed}
		if got := Get(r); got != 42 {
			t.Errorf("seed %d, want 42", got)
		}
		for _, cleanup := range r.cleanups {
			cleanup()
		}
		return r.log.String()
	}
	if got := logOf(false); got != "SEED=42\n" {
		t.Errorf("a passed test logs %q, want only the seed", got)
	}
	for _, want := range []string{
		"SEED=42 CASES=2.5 go test ./tests/support/testseed -timeout 0 -run '^TestOuter$'", ` -example='it'\''s *'`,
	} {
		if got := logOf(true); !strings.Contains(got, want) {
			t.Errorf("a failed test logs %q, want %q in it", got, want)
		}
	}
}

func TestFreshSeedIsDrawnOnce(t *testing.T) {
	t.Setenv("SEED", "")
	if first, second := Get(t), Get(t); first == 0 || first != second {
		t.Errorf("seeds %d and %d, want one positive seed", first, second)
	}
}

func TestCasesMultiplies(t *testing.T) {
	t.Setenv("SEED", "7")
	for factor, want := range map[string][]uint64{"": {7, 8}, "2": {7, 8, 9, 10}, "0.01": {7}} {
		t.Setenv("CASES", factor)
		if got := Range(t, 2); !slices.Equal(got, want) {
			t.Errorf("CASES=%s: seeds %v, want %v", factor, got, want)
		}
	}
	t.Setenv("CASES", "1.5")
	if got := Cases(t, time.Minute); got != 90*time.Second {
		t.Errorf("got %v, want 90 s", got)
	}
}
