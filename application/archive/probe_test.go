package archive

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestProbeBeforeClosing(t *testing.T) {
	waiting := newWorld(t, "new")
	waiting.set(inbound.ArchiveRequest{URL: url})
	for _, w := range []*world{waiting, withHistory(t), archived(t)} {
		before := w.state().Closing
		w.wait(day)
		w.fail("read probe")
		wantCode(t, w.passes(), errInjected.Code())
		if w.state().Closing != before || w.admin.FindFailing() == "" {
			t.Errorf("%+v, want a problem and no further closed day", w.state())
		}
		w.intercept = nil
		w.settle()
		if left := w.objectsOf(archive.DayMin); len(left) > 0 {
			t.Errorf("probes are left: %v", left)
		}
	}
}

func TestProbeBeforeAttaching(t *testing.T) {
	w := newWorld(t, "second")
	w.objects = archived(t).objects
	w.set(inbound.ArchiveRequest{URL: url})
	w.fail("nodes")
	wantCode(t, w.passes(), errInjected.Code())
	if w.state().Closing != archive.DayMin {
		t.Errorf("days before %s are closed", w.state().Closing)
	}
}

func TestConditionalWrites(t *testing.T) {
	w := newWorld(t, "first")
	w.record("a", (today - 40).Start())
	w.fail("conditions")
	wantCode(t, errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{URL: url})), errInjected.Code())
	w.intercept = nil
	w.set(inbound.ArchiveRequest{URL: "/careless"})
	w.settle()
	w.wantDays(today-7, today-30)
	if w.admin.FindUnconditional() == "" || archived(t).admin.FindUnconditional() != "" {
		t.Error("want a warning only for the store that ignores conditions")
	}
}
