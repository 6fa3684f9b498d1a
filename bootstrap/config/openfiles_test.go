package config

import (
	"math"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func TestConnectionsFitInTheOpenFiles(t *testing.T) {
	for _, c := range []struct {
		files  uint64
		shards int
		want   int // 0: the node cannot run
	}{
		{math.MaxUint64, 8, 4096},
		{524288, 512, 4096},
		{4096, 8, 2012},
		{1024, 8, 476},
		{1024, 512, 224},
		{104, 8, 16},
		{103, 8, 0},
		{0, 1, 0},
	} {
		got, err := connectionsMax(c.files, c.shards)
		if got != c.want || (err != nil) != (c.want == 0) || err != nil && fault.KindOf(err) != fault.Invalid {
			t.Errorf("%d files, %d shards: %d connections, %v; want %d", c.files, c.shards, got, err, c.want)
		}
	}
}
