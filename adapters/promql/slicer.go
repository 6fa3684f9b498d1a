package promql

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// splitFactor is the factor by which a slice shrinks when it cannot get its memory.
const splitFactor = 4

// slicer chooses how many steps of a range are evaluated at once.
type slicer struct {
	query aggregate.MemoryBudget
	// budget bounds the memory of a slice, to leave some for other queries. It is 0 once a single step has needed more.
	budget  int64
	left    int64 // steps
	size    int64 // of the next slice
	sizeMax int64 // larger slices have failed
}

func (x *execution) newSlicer(t target, memory aggregate.MemoryBudget) *slicer {
	size := min(t.steps(), rangefunc.StepsMax)
	return &slicer{
		query: memory, budget: x.engine.options.MemoryBytesMax / 2, left: t.steps(), size: size, sizeMax: size,
	}
}

// memory returns the memory for the next slice.
func (s *slicer) memory() aggregate.MemoryBudget {
	return outbound.NewLimitedMemoryScope(s.query, s.budget)
}

// advance moves on after a slice has succeeded. Slices that shrank because of other queries grow again.
func (s *slicer) advance() {
	s.left -= s.size
	s.size = min(2*s.size, s.sizeMax, s.left)
}

// retry adjusts the slice after a failure, and reports whether retrying may help.
func (s *slicer) retry(err error) bool {
	days, tooManyDays := errors.AsType[tooManyDaysError](err)
	switch smaller := max(1, s.size/splitFactor); {
	case tooManyDays:
		s.size = days.steps
		s.sizeMax = days.steps
	case s.size > 1 && isTooLarge(err):
		s.size, s.sizeMax = smaller, smaller
	case s.size > 1 && codeOf(err) == "question_memory": // other queries hold the rest
		s.size = smaller
	case s.budget > 0 && errors.Is(err, outbound.ErrMemoryScope):
		s.budget, s.size, s.sizeMax = 0, min(s.left, rangefunc.StepsMax), rangefunc.StepsMax
	default:
		return false
	}
	return true
}

// isTooLarge reports whether an evaluation exceeded a memory limit by itself, on this node or on another one.
func isTooLarge(err error) bool {
	return errors.Is(err, outbound.ErrMemoryScope) || errors.Is(err, rawdata.ErrTooMany) ||
		codeOf(err) == "question_too_large"
}

func codeOf(err error) string {
	if known, ok := errors.AsType[*fault.Error](err); ok {
		return known.Code()
	}
	return ""
}
