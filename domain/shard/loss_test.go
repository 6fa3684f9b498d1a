package shard_test

import (
	"cmp"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/shard"
)

func TestLossesAreOrdered(t *testing.T) {
	few, many := []shard.Gap{{Samples: 1}}, []shard.Gap{{Samples: 5}, {Samples: 5}}
	ascending := []shard.Loss{
		{},
		{LogUnusable: true},
		{Gaps: few},
		{Gaps: many, LogUnusable: true},
		{HeadLost: true, LogUnusable: true},
		{Gaps: few, HeadLost: true, LogUnusable: true},
	}
	for i, a := range ascending {
		for j, b := range ascending {
			if got, want := a.Compare(b), cmp.Compare(i, j); got != want {
				t.Errorf("%+v compared with %+v is %d, want %d", a, b, got, want)
			}
		}
	}
}
