package contract

import (
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// RunOnDisk is Run for nodes whose store is an outbound.DiskStorage.
func RunOnDisk(t *testing.T, f Factory) {
	t.Helper()
	Run(t, f)
	for _, c := range []struct {
		name string
		run  func(env)
	}{
		{"Long calls report progress", testProgress},
		{"Deleted samples are erased", testErasure},
		{"Usage covers the stored days", testUsage},
		{"Intact files have no bad blocks", testIntactBlocks},
		{"Reclaiming memory keeps results", testReclaim},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(env{T: t, factory: f}) })
	}
}

// diskSubject is a subject whose shard 0 has flushed samples of the metrics m and n, all of the day 0.
type diskSubject struct {
	*subject
	disk outbound.DiskStorage
	m, n []sample
}

func startOnDisk(t env) *diskSubject {
	t.Helper()
	s := &diskSubject{subject: start(t, Options{}, 1)}
	var ok bool
	if s.disk, ok = s.store.(outbound.DiskStorage); !ok {
		t.Fatalf("%T is no outbound.DiskStorage", s.store)
	}
	m, n := seriesOf(t, "m"), seriesOf(t, "n")
	for i := range int64(100) {
		s.m = append(s.m, sample{m, i + 1, float64(i * i)})
		s.n = append(s.n, sample{n, i + 1, float64(-i)})
	}
	s.append(0, slices.Concat(s.m, s.n)...)
	s.cut(0, 1)
	s.flush(0, 1)
	return s
}

// deletionOf returns the deletion of the whole metric of samples.
func deletionOf(samples []sample) outbound.Deletion {
	return outbound.Deletion{Metric: samples[0].series.Name(), Range: calendar.AllTime()}
}

func testProgress(t env) {
	s := startOnDisk(t)
	f := func(name string, call func()) {
		t.Helper()
		var meter progress.Meter
		untracked := s.ctx
		s.ctx = meter.Track(untracked)
		call()
		s.ctx = untracked
		if meter.Count() == 0 {
			t.Errorf("%s has not called progress.Advance", name)
		}
	}
	s.append(0, s.m...)
	s.cut(0, 2)
	f("Flush", func() { s.flush(0, 2) })
	s.delete(0, deletionOf(s.n), true)
	s.cut(0, 3)
	s.flush(0, 3)
	f("Compact", func() { s.merge(0, true) })
	f("MakeSnapshot", func() {
		if _, err := s.store.MakeSnapshot(s.ctx, 0); err != nil {
			t.Fatal(err)
		}
	})
}

func testErasure(t env) {
	f := func(name string, erase func(*diskSubject)) {
		t.Helper()
		s := startOnDisk(t)
		s.merge(0, true)
		s.delete(0, deletionOf(s.n), true)
		s.cut(0, 2)
		s.flush(0, 2)
		if isErased, err := s.disk.CheckErased(); isErased || err != nil {
			t.Errorf("before %s: CheckErased=%v, %v, want false", name, isErased, err)
		}
		erase(s)
		if isErased, err := s.disk.CheckErased(); !isErased || err != nil {
			t.Errorf("after %s: CheckErased=%v, %v, want true", name, isErased, err)
		}
		s.checkContent(0, s.m)
	}
	f("EraseDeleted", func(s *diskSubject) {
		if err := s.disk.EraseDeleted(s.ctx, 0); err != nil {
			t.Fatal(err)
		}
	})
	f("a requested erasure", func(s *diskSubject) {
		defer s.disk.RequestErasure()()
		s.merge(0, true)
	})
}

func testUsage(t env) {
	s := startOnDisk(t)
	coversDay := func(u archive.UsageSpan) bool { return u.First <= 0 && u.End > 0 && u.Bytes > 0 }
	measured, err := s.disk.Measure(s.ctx, 0, metric.RetentionPolicy{}, 10)
	if err != nil || !slices.ContainsFunc(measured.History, coversDay) {
		t.Errorf("Measure=%+v, %v, want bytes in the day 0", measured, err)
	}
	if usage := s.disk.Usage(); !slices.ContainsFunc(usage, coversDay) {
		t.Errorf("Usage=%+v, want bytes in the day 0", usage)
	}
	if _, err := s.disk.Measure(s.ctx, 1, metric.RetentionPolicy{}, 10); err == nil {
		t.Errorf("Measure succeeds for a shard that is not open")
	}
}

func testIntactBlocks(t env) {
	s := startOnDisk(t)
	replacement := columnsOf(s.m)
	replacement.Rule = write.Overwrite
	err := errors.Join(
		s.disk.VerifyDeletion(s.ctx, 0, deletionOf(s.m)),
		s.disk.VerifyDeletion(s.ctx, 1, deletionOf(s.m)), // not on this node
		s.disk.VerifyReplacement(s.ctx, 0, replacement),
	)
	if bad := s.disk.BadBlocks(); err != nil || len(bad) > 0 || s.disk.HasBadBlocks(0) {
		t.Errorf("%v and the bad blocks %q, want none", err, bad)
	}
	s.checkContent(0, slices.Concat(s.m, s.n))
}

func testReclaim(t env) {
	s := startOnDisk(t)
	spec := aggregate.QuerySpec{Metric: s.m[0].series.Name()}
	s.check(spec, s.m, 0)
	s.disk.Reclaim(s.ctx)
	if left := s.disk.ReclaimableBytes(); left != 0 {
		t.Errorf("ReclaimableBytes=%d after Reclaim, want 0", left)
	}
	s.check(spec, s.m, 0)
}
