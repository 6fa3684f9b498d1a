package states

import (
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Gate returns Features that have f while on reports true, and no other feature.
func Gate(f cluster.Feature, on func() bool) outbound.Features { return gate{f, on} }

type gate struct {
	feature cluster.Feature
	on      func() bool
}

func (g gate) Enabled(f cluster.Feature) bool { return f == g.feature && g.on() }
