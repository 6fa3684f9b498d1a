package query

import (
	"context"

	"github.com/raftmetrics/raftmetrics/ports/workload"
)

// slots has a semaphore for each workload.Class.
type slots [workload.Classes]chan struct{}

func newSlots(each int) (s slots) {
	for i := range s {
		s[i] = make(chan struct{}, each)
	}
	return s
}

// of returns the semaphore for a read.
func (s slots) of(ctx context.Context) chan struct{} { return s[workload.Of(ctx)] }
