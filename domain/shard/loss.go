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
	// HeadLost is set if only the sealed files were saved. What the head had is unknown, and so in no gap: the samples
	// that were not sealed, and the deletions that sealed files do not reflect yet. It implies LogUnusable.
	HeadLost bool
}

// Gap is a time range in which samples are lost.
type Gap struct {
	From, To metric.Timestamp
	Samples  int64 // as they are stored: with expired ones, and several for a histogram
}

// IsZero reports whether nothing is lost.
func (l Loss) IsZero() bool { return len(l.Gaps) == 0 && !l.LogUnusable && !l.HeadLost }

// Samples returns the number of samples in all gaps.
func (l Loss) Samples() (n int64) {
	for _, g := range l.Gaps {
		n += g.Samples
	}
	return n
}

// Compare orders losses by HeadLost, then by their samples, and then by LogUnusable. The worse one is greater.
func (l Loss) Compare(o Loss) int {
	return cmp.Or(compareFlags(l.HeadLost, o.HeadLost), cmp.Compare(l.Samples(), o.Samples()),
		compareFlags(l.LogUnusable, o.LogUnusable))
}

// compareFlags orders false before true.
func compareFlags(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
