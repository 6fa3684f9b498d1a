package plugins

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestMain(m *testing.M) {
	if tier.SlowSuite() {
		m.Run()
	}
}
