package logging

import (
	"runtime/pprof"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/hang"
)

// StepOverdue implements health.StepObserver.
func (o Observer) StepOverdue(s hang.Step) {
	o.Logger.Error().Stringer("step", s.Kind).Msg(s.String() + "; /health says whether to restart this node")
}

// LogStacks implements health.StepObserver. Equal stacks share a line. All in one line would exceed what journald and
// Docker keep together.
func (o Observer) LogStacks() {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // A strings.Builder never fails.
	for stack := range strings.SplitSeq(strings.TrimSpace(profile.String()), "\n\n") {
		o.Logger.Error().Str("stack", stack).Msg("goroutines")
	}
}

// LongestGap implements health.StepObserver.
func (o Observer) LongestGap(kind hang.Kind, gap, allowance time.Duration) {
	o.Logger.Debug().Stringer("step", kind).Stringer("gap", gap.Round(time.Second)).Stringer("allowance", allowance).
		Msg("the longest gap so far in the progress of a step")
}
