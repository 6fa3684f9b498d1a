// Package promql runs the tests of PromQL that come with Prometheus over this system's memtables and files.
package promql

import (
	"testing"

	"github.com/prometheus/prometheus/promql/promqltest"
)

func TestBuiltins(t *testing.T) {
	t.Parallel()
	engine := promqltest.NewTestEngine(t, false, 0, promqltest.DefaultMaxSamplesPerQuery)
	promqltest.RunBuiltinTestsWithStorage(t, engine, newStore)
}
