package appender_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fakeRecorder counts samples and rejects those of the metric "full".
type fakeRecorder struct {
	inbound.Recorder
	sync.Mutex
	writes, samples int
	failures        []error // of the next writes
}

func (l *fakeRecorder) Record(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	l.Lock()
	defer l.Unlock()
	l.writes++
	if len(l.failures) > 0 {
		err := l.failures[0]
		l.failures = l.failures[1:]
		req.Rejections.Note(err, 0)
		return inbound.RecordReply{}, err
	}
	for i, o := range req.Observations {
		if o.Series().Name().String() == "full" {
			req.Rejections.Note(errors.New("too many series"), i)
			continue
		}
		l.samples++
	}
	return inbound.RecordReply{}, nil
}

func openAppendable(t *testing.T) (a *appender.Appendable, to *fakeRecorder) {
	t.Helper()
	to = &fakeRecorder{}
	a, err := appender.NewAppendable(to, 0)
	if err != nil {
		t.Fatal(err)
	}
	return a, to
}

// rejected returns the number of rejected samples in a commit error, or -1 for any other error.
func rejected(err error) int {
	if partly, ok := errors.AsType[*target.RejectedError](err); ok {
		return partly.Samples
	}
	if err != nil {
		return -1
	}
	return 0
}

func add(
	t *testing.T, to storage.AppenderV2, ref storage.SeriesRef, name string, at int64, v float64,
) storage.SeriesRef {
	t.Helper()
	ref, err := to.Append(ref, labels.FromStrings("__name__", name), 0, at, v, nil, nil, storage.AOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return ref
}

// TestNothingIsStoredBeforeCommit appends more than fits into one write, rolls back, and appends it again.
func TestNothingIsStoredBeforeCommit(t *testing.T) {
	t.Parallel()
	a, to := openAppendable(t)
	const many = metric.BatchSamplesMax + 10
	for _, whole := range []bool{false, true} {
		p := a.Appender(t.Context(), target.Slot{})
		var ref storage.SeriesRef
		for i := range many {
			ref = add(t, p, ref, "a", int64(i), 1)
		}
		if to.writes > 0 {
			t.Fatalf("%d writes before the end", to.writes)
		}
		end := p.Rollback
		if whole {
			end = p.Commit
		}
		if err := end(); err != nil {
			t.Fatal(err)
		}
	}
	if to.writes != 2 || to.samples != many {
		t.Errorf("%d writes with %d samples, want 2 with %d", to.writes, to.samples, many)
	}
}

// TestCommitsWaitForLeaders fails a given number of writes.
func TestCommitsWaitForLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := func(failure error, failures int, stored bool) {
			t.Helper()
			a, to := openAppendable(t)
			to.failures = slices.Repeat([]error{failure}, failures)
			p := a.Appender(t.Context(), target.Slot{})
			add(t, p, 0, "a", 1, 1)
			if err := p.Commit(); (err == nil) != stored || (to.samples == 1) != stored || rejected(err) > 0 {
				t.Errorf("after %d times %v: %v, %d samples stored", failures, failure, err, to.samples)
			}
		}
		f(fault.New(fault.Unavailable, "no_leader", ""), 50, true)
		f(fault.New(fault.Unavailable, "no_leader", ""), 1000, false)
		f(fault.New(fault.DiskFull, "disk_full", ""), 1, false)
	})
}

// TestAppendersShareWrites commits appenders with one sample each, across a varying number of slots. The second one's
// sample is rejected.
func TestAppendersShareWrites(t *testing.T) {
	t.Parallel()
	f := func(slots []metric.Timestamp, failures []error, writes int) {
		t.Helper()
		a, to := openAppendable(t)
		to.failures = failures
		var all []storage.AppenderV2
		for i, until := range slots {
			all = append(all, a.Appender(t.Context(), target.Slot{Until: until}))
			add(t, all[i], 0, []string{"a", "full", "b"}[i], 1, 1)
		}
		errs := a.CommitAll(all)
		if to.writes != writes || to.samples != 2 || errs[0] != nil || rejected(errs[1]) != 1 || errs[2] != nil {
			t.Errorf("slots %v: %d writes with %d samples, %v; want %d with 2",
				slots, to.writes, to.samples, errs, writes)
		}
	}
	f([]metric.Timestamp{1, 1, 1}, nil, 1)
	f([]metric.Timestamp{1, 2, 1}, nil, 2)
	f([]metric.Timestamp{1, 1, 1}, []error{fault.New(fault.TooLarge, "batch_too_large", "")}, 4)
}

func TestRejectedSamplesAreReported(t *testing.T) {
	t.Parallel()
	a, to := openAppendable(t)
	p := a.Appender(t.Context(), target.Slot{})
	add(t, p, 0, "full", 1, 1)
	add(t, p, 0, "a", 1, 1)
	if _, err := p.Append(0, labels.FromStrings("__name__", "a", "far", "ahead"), 0, math.MaxInt64, 1, nil, nil,
		storage.AOptions{}); err == nil {
		t.Error("a sample with an out-of-range timestamp was accepted")
	}
	if err := p.Commit(); to.samples != 1 || rejected(err) != 1 {
		t.Errorf("%v, %d samples are stored and %d rejected, want 1 of each", err, to.samples, rejected(err))
	}
}

// TestStaleMarkersHideNothingNewer checks that a late stale marker is rejected.
func TestStaleMarkersHideNothingNewer(t *testing.T) {
	t.Parallel()
	a, _ := openAppendable(t)
	p := a.Appender(t.Context(), target.Slot{})
	ref := add(t, p, 0, "a", 1000, 1)
	for _, at := range []int64{999, 1000, 1001} {
		_, err := p.Append(ref, labels.FromStrings("__name__", "a"), 0, at, math.Float64frombits(value.StaleNaN), nil,
			nil, storage.AOptions{RejectOutOfOrder: true})
		if rejected := errors.Is(err, storage.ErrOutOfOrderSample); rejected != (at <= 1000) {
			t.Error(fmt.Sprint("the marker at ", at, ": ", err))
		}
	}
	if err := p.Rollback(); err != nil {
		t.Fatal(err)
	}
}

// TestInactiveSeriesAreEvicted keeps one series active while others are added, first long-lived and then short-lived.
// Only the latter change its reference.
func TestInactiveSeriesAreEvicted(t *testing.T) {
	for step, forgotten := range map[int64]bool{0: false, 1000: true} {
		a, _ := openAppendable(t)
		to := a.Appender(t.Context(), target.Slot{})
		first := add(t, to, 0, "stays", 0, 1)
		const others = 20_000
		for i := range int64(others) {
			add(t, to, 0, fmt.Sprint("other", i), i*step, 1)
		}
		if next := add(t, a.Appender(t.Context(), target.Slot{}), first, "stays", others*step,
			1); (next != first) != forgotten {
			t.Errorf("a new series every %d ms: the reference was %d and is %d", step, first, next)
		}
	}
}

// TestSeriesRefsAreBounded appends more series than the memory limit for references allows.
func TestSeriesRefsAreBounded(t *testing.T) {
	a, err := appender.NewAppendable(&fakeRecorder{}, 10_000)
	if err != nil {
		t.Fatal(err)
	}
	to := a.Appender(t.Context(), target.Slot{})
	for i := range 1000 {
		if number := uint32(add(t, to, 0, fmt.Sprint("a", i), 0, 1)); number > 100 {
			t.Fatalf("%d series are cached, want at most 100", number)
		}
	}
}
