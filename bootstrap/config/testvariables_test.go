package config

import (
	"strings"
	"testing"
	"time"
)

func TestVariablesOfTests(t *testing.T) {
	read := func(seal, scrub string) (c Config, err error) {
		variables := map[string]string{sealBytesVariable: seal, scrubPeriodVariable: scrub}
		err = readTestVariables(&c, func(name string) string { return variables[name] })
		return c, err
	}
	if c, err := read("4096", "10s"); err != nil || c.SealBytes != 4096 || c.SealedScrub != 10*time.Second {
		t.Errorf("got %d bytes and %v, %v, want 4096 and 10s", c.SealBytes, c.SealedScrub, err)
	}
	f := func(seal, scrub, want string) {
		t.Helper()
		if _, err := read(seal, scrub); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q and %q: %v, want an error about %s", seal, scrub, err, want)
		}
	}
	f("4KiB", "", sealBytesVariable)
	f("-1", "", sealBytesVariable)
	f("", "10", scrubPeriodVariable)
	f("", "-1s", scrubPeriodVariable)
}
