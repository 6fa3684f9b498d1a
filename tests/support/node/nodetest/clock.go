package nodetest

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// HasSettableClock reports whether the server has the build tag clockoffset. Only a -binary can lack it.
var HasSettableClock = sync.OnceValue(func() bool { return hasBuildTag("clockoffset") })

// HasHangs reports the same of the build tag hangs.
var HasHangs = sync.OnceValue(func() bool { return hasBuildTag("hangs") })

func hasBuildTag(tag string) bool {
	info, err := buildinfo.ReadFile(Binary())
	return err == nil && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}

// ClockAt returns an environment variable for servers whose clock shows at now, and runs on from there.
//
// A -binary without a settable clock ignores it. If that clock is earlier than at, the test is skipped.
func ClockAt(t *testing.T, at time.Time) (variable string) {
	t.Helper()
	offset := time.Until(at).Round(time.Second)
	if offset > 0 && !HasSettableClock() {
		t.Skipf("before %s, -binary needs the build tag clockoffset", at.UTC().Format(time.RFC3339))
	}
	file := filepath.Join(t.TempDir(), "clock")
	if err := os.WriteFile(file, []byte(offset.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return "CLOCK_OFFSET_FILE=" + file
}
