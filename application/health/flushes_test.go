package health_test

import (
	"errors"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/hang"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

type memtables struct {
	outbound.ShardWriter

	bytes int64
}

func (m memtables) MemtableBytes() int64 { return m.bytes }

func flush(t *testing.T, failures *health.Failures, result error) {
	t.Helper()
	keeper := outboundmock.NewMockShardKeeper(gomock.NewController(t))
	keeper.EXPECT().Flush(gomock.Any(), gomock.Any()).Return(uint64(0), result)
	_, _ = failures.Flusher(keeper).Flush(t.Context(), 1)
}

type lateSteps hang.Steps

func (s lateSteps) Late() hang.Steps { return hang.Steps(s) }

func TestStagesOfFailingFlushes(t *testing.T) {
	var failures health.Failures
	var steps lateSteps
	f := func(result error, usedMiB, limitMiB int64, want ownership.FlushState, wantOutOfMemory bool) {
		t.Helper()
		flush(t, &failures, result)
		flushes := health.Flushes{
			Failures: &failures, Steps: steps,
			Storage: memtables{bytes: usedMiB << 20}, MemtableBytesMax: limitMiB << 20,
		}
		if got, isOut := flushes.State(), flushes.IsOutOfMemory(); got != want || isOut != wantOutOfMemory {
			t.Errorf("state %v, out of memory: %v; want %v and %v", got, isOut, want, wantOutOfMemory)
		}
	}
	readOnly := errors.New("read-only file system")
	f(readOnly, 15, 16, ownership.FlushFailing, false)
	f(readOnly, 16, 16, ownership.FlushBlocked, false)
	f(readOnly, 79, 16, ownership.FlushBlocked, false)
	f(readOnly, 80, 16, ownership.FlushBlocked, true)
	f(readOnly, 1249, 1000, ownership.FlushBlocked, false)
	f(readOnly, 1250, 1000, ownership.FlushBlocked, true)
	f(nil, 5000, 1000, ownership.FlushWorking, false) // ordinary backpressure

	steps = lateSteps{{Kind: hang.Flush}, {Kind: hang.Compaction, Overdue: true}}
	f(nil, 5000, 1000, ownership.FlushWorking, false)
	for _, kind := range []hang.Kind{hang.Flush, hang.Apply} {
		steps = lateSteps{{Kind: kind, Overdue: true}}
		f(nil, 15, 16, ownership.FlushFailing, false)
		f(nil, 80, 16, ownership.FlushBlocked, true)
	}
}

func TestFullMemtablesNameFailingFlushes(t *testing.T) {
	var failures health.Failures
	find := finder(&health.Member{
		FlushFailures: &failures, Steps: lateSteps{}, Storage: memtables{bytes: 100}, MemtableBytesMax: 100,
	})
	for result, want := range map[error]string{nil: "send less", errors.New("read-only"): "fix flush_failed"} {
		flush(t, &failures, result)
		if got := find("memtable_full"); !strings.Contains(got, want) {
			t.Errorf("after %v: %q, want %q", result, got, want)
		}
	}
}
