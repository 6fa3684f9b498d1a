package pgdialect

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

func TestMacrosAreShorterThanThePlanPrefix(t *testing.T) {
	for name, macro := range library().macros {
		if len(macro.sql) > len(tree.PlanPrefix)/2 {
			t.Errorf("%s has %d bytes, so its offsets may be taken for those of a statement", name, len(macro.sql))
		}
	}
}
