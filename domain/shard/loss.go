package shard

import (
	"cmp"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Loss is what a shard's file lacks after its damaged blocks were omitted. The zero Loss is none.
type Loss struct {
	Gaps []Gap
	// LogUnusable is set if series or idempotency keys are lost. The log's later entries refer to them, and so cannot
	// be applied.
	LogUnusable bool
}

// Gap is a time range in which samples are lost.
type Gap struct {
	From, To metric.Timestamp
	Samples  int64 // as they are stored: with expired ones, and several for a histogram
}

// IsZero reports whether nothing is lost.
func (l Loss) IsZero() bool { return len(l.Gaps) == 0 && !l.LogUnusable }

// Samples returns the number of samples in all gaps.
func (l Loss) Samples() (n int64) {
	for _, g := range l.Gaps {
		n += g.Samples
	}
	return n
}

// Compare orders losses by their samples, and then by LogUnusable.
func (l Loss) Compare(o Loss) int {
	switch order := cmp.Compare(l.Samples(), o.Samples()); {
	case order != 0 || l.LogUnusable == o.LogUnusable:
		return order
	case l.LogUnusable:
		return 1
	}
	return -1
}
