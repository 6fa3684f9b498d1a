// Package tier lets a test say in which of the three tiers it runs:
//
//	make test   go test -short   every test that calls nothing here
//	.ci/run     go test          also those that call Slow
//	.ci/long    LONG=1 go test   also those that call Long
package tier

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

const (
	slowReason = "slow: .ci/run runs it, or go test without -short"
	longReason = "long: .ci/long runs it, or LONG=1 go test"
)

// skipsSlow reports whether slow tests are skipped. The race detector runs with -short to shorten tests, and must see
// the slow ones too.
func skipsSlow() bool { return testing.Short() && !HasRaceDetector() }

// Slow skips a test in make test. It is for a test that takes more than about two seconds.
func Slow(tb testing.TB) {
	tb.Helper()
	if skipsSlow() {
		tb.Skip(slowReason)
	}
}

// SlowSuite is Slow for all tests of a package but the quick ones, unless -run selects tests. TestMain calls it, and
// may return if it reports that no test is left.
func SlowSuite(quick ...string) (hasTests bool) {
	flag.Parse()
	run := flag.Lookup("test.run").Value
	if !skipsSlow() || run.String() != "" {
		return true
	}
	if err := run.Set("^(" + strings.Join(quick, "|") + ")$"); err != nil {
		panic(err) // It accepts any string.
	}
	if len(quick) == 0 {
		fmt.Println("SKIPPED: the whole suite is " + slowReason)
		return false
	}
	fmt.Println("SKIPPED: all but the tests that TestMain names are " + slowReason)
	return true
}

// IsLong reports whether tests run at the length of .ci/long.
func IsLong() bool { return os.Getenv("LONG") == "1" }

// Long skips a test unless IsLong. It is for a test that takes minutes, and that few changes can affect.
func Long(tb testing.TB) {
	tb.Helper()
	if !IsLong() {
		tb.Skip(longReason)
	}
}

// LongSuite is Long for all tests of a package. TestMain returns if it reports that no test is left.
func LongSuite() (hasTests bool) {
	if !IsLong() {
		fmt.Println("SKIPPED: the whole suite is " + longReason)
	}
	return IsLong()
}

// HasRaceDetector reports whether the tests were built with -race.
func HasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
