// Package property runs rapid's property tests with the seed and the number of cases of package testseed.
package property

import (
	"flag"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// usualChecks is rapid's default. With -short, rapid runs a fifth of them.
const usualChecks = 100

// configured lets only the first test write rapid's flags, which parallel tests read.
var configured sync.Once

// Check is rapid.Check.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	settings := map[string]uint64{
		"rapid.seed":   testseed.Get(t),
		"rapid.checks": testseed.Cases(t, uint64(usualChecks)),
	}
	configured.Do(func() {
		flag.Visit(func(f *flag.Flag) { delete(settings, f.Name) }) // rapid prints its own flags to repeat one case.
		for name, value := range settings {
			if err := flag.Set(name, strconv.FormatUint(value, 10)); err != nil {
				t.Fatal(err)
			}
		}
	})
	rapid.Check(t, property)
}
